/**
 * fast-check with arrays, texts and bytes as long as their maxLength allows: by itself it makes them ten long at most.
 */
import fc from "fast-check";

fc.configureGlobal({ ...fc.readConfigureGlobal(), defaultSizeToMaxWhenMaxSpecified: true });

export default fc;
