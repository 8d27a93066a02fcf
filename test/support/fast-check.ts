/** fast-check, configured so that arrays, strings and bytes can reach their maxLength. By default it stops at ten. */
import fc from "fast-check";

fc.configureGlobal({ ...fc.readConfigureGlobal(), defaultSizeToMaxWhenMaxSpecified: true });

export default fc;
