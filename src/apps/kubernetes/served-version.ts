/**
 * Converts stored objects to an API version that the API server accepts. It stores CustomResourceDefinitions and
 * APIServices as v1beta1, but no longer serves that version.
 */
import { isJsonObject, type ParsedJsonObject } from "../../base/text/big-json.ts";
import { type Document, listAt, textAt, valueAt } from "./document.ts";

/** Converts a v1beta1 CustomResourceDefinition or APIService to v1. Any other object is returned unchanged. */
export function inServedVersion(object: Document): Document {
  const group = /^(api(?:extensions|registration)\.k8s\.io)\/v1beta1$/.exec(textAt(object, "apiVersion"))?.[1];
  const spec = valueAt(object, "spec");
  if (group === undefined || !isJsonObject(object) || !isJsonObject(spec)) return object;
  return { ...object, apiVersion: `${group}/v1`, spec: object["kind"] === "APIService" ? spec : definitionSpec(spec) };
}

/**
 * Converts a CustomResourceDefinition's spec. v1beta1 stores a field once if it is the same for all versions; v1
 * repeats it in each version.
 */
function definitionSpec(spec: ParsedJsonObject): Document {
  const { version: _, validation: schema, subresources, additionalPrinterColumns, selectableFields, ...rest } = spec;
  const shared = defined({ schema, subresources, additionalPrinterColumns, selectableFields });
  const clientConfig = valueAt(spec, "conversion", "webhookClientConfig");
  const conversionReviewVersions = valueAt(spec, "conversion", "conversionReviewVersions");
  return defined({
    ...rest,
    preserveUnknownFields: spec["preserveUnknownFields"] || undefined,
    conversion: clientConfig
      ? { strategy: "Webhook", webhook: defined({ clientConfig, conversionReviewVersions }) }
      : spec["conversion"],
    versions: listAt(spec, "versions")
      .filter(isJsonObject)
      .map((version) => withRenamedColumns({ ...shared, ...version })),
  });
}

function withRenamedColumns(version: ParsedJsonObject): Document {
  const columns = listAt(version, "additionalPrinterColumns")
    .filter(isJsonObject)
    .map(({ JSONPath: jsonPath, ...rest }) => defined({ ...rest, jsonPath }));
  return columns.length === 0 ? version : { ...version, additionalPrinterColumns: columns };
}

function defined(fields: Record<string, Document | undefined>): ParsedJsonObject {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)) as ParsedJsonObject;
}
