/**
 * `etcd-ts/kubernetes`: decodes the keys and values that Kubernetes stores in etcd.
 * @module
 */
export { type DecodedValue, type DecodeOptions, decodeValue, type Encryption } from "./decode.ts";
export { DECODE_LIMITS, type Document } from "./document.ts";
export { type ObjectKey, parseObjectKey } from "./object-key.ts";
export { toJson, toYaml } from "./render.ts";
