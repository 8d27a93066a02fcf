/** Reads the conformance specs and their results from Ginkgo's JSON reports, and knows which ones need a pod. */

export interface Spec {
  readonly name: string;
  /** The spec must run alone. */
  readonly isSerial: boolean;
}

export interface Verdict {
  readonly status: "passed" | "failed" | "not run";
  readonly note?: string;
}

export interface SpecResult extends Verdict {
  readonly name: string;
}

/** The fields that we read of Ginkgo's `types.SpecReport`. */
export interface SpecReport {
  readonly ContainerHierarchyTexts: readonly string[] | null;
  readonly LeafNodeType: string;
  readonly LeafNodeText: string;
  readonly State: string;
  readonly Failure?: { readonly Message: string };
}

/** The fields that we read of Ginkgo's `types.Report`. */
export interface Report {
  readonly SuiteSucceeded: boolean;
  readonly SpecReports: readonly SpecReport[];
}

const SIG = "[sig-api-machinery] ";

/**
 * Name prefixes of the specs that need a running pod, with the reason. The control plane has no kubelet and no images.
 */
const NEEDS_POD: Readonly<Record<string, string>> = {
  "AdmissionWebhook ": "its set-up waits for a webhook's pod",
  "CustomResourceConversionWebhook ": "its set-up waits for a conversion webhook's pod",
  "CustomResourceFieldSelectors ": "its set-up waits for a conversion webhook's pod",
  "Aggregator ": "it waits for the pod of a sample API server",
  "WebSocket streaming ": "it connects to a container",
  "Namespaces should ensure that all pods are removed": "it waits until a pod runs",
  "OrderedNamespaceDeletion ": "it waits until a pod runs",
};

export function reasonNotToRun(name: string): string | undefined {
  return Object.entries(NEEDS_POD).find(([start]) => name.startsWith(SIG + start))?.[1];
}

function nameOf({ ContainerHierarchyTexts, LeafNodeText }: SpecReport): string {
  return [...(ContainerHierarchyTexts ?? []), LeafNodeText].filter((text) => text !== "").join(" ");
}

/**
 * Selects the specs from the report of a dry run. The program also holds other specs, of this SIG and of those that it
 * imports.
 */
export function conformanceSpecs({ SpecReports }: Report): Spec[] {
  return SpecReports.map(nameOf)
    .filter((name) => name.startsWith(SIG) && name.includes("[Conformance]"))
    .sort((a, b) => (a < b ? -1 : 1))
    .map((name) => ({ name, isSerial: name.includes("[Serial]") }));
}

/** Ginkgo exits with 0 when a spec skips itself or the focus matches nothing, so only the report counts. */
export function judge(name: string, report: Report | undefined): Verdict {
  if (report === undefined) return { status: "failed", note: "no report" };
  const spec = report.SpecReports.find((each) => each.LeafNodeType === "It" && nameOf(each) === name);
  if (spec === undefined) return { status: "failed", note: "absent from the report" };
  if (spec.State !== "passed") {
    const message = spec.Failure?.Message.split("\n")[0];
    return { status: "failed", note: message ? `${spec.State}: ${message}` : spec.State };
  }
  return report.SuiteSucceeded ? { status: "passed" } : { status: "failed", note: "it passed, but its suite failed" };
}

export function resultLine({ name, status, note }: SpecResult): string {
  return `${status}: ${name.replace(SIG, "")}${note === undefined ? "" : ` (${note})`}`;
}

export function isSuccess(results: readonly SpecResult[]): boolean {
  return results.some(({ status }) => status === "passed") && results.every(({ status }) => status !== "failed");
}

/** Names each spec that did not pass, and counts all. */
export function summary(results: readonly SpecResult[]): string {
  const having = (status: Verdict["status"]): SpecResult[] => results.filter((result) => result.status === status);
  const counts = (["passed", "failed", "not run"] as const).map((status) => `${having(status).length} ${status}`);
  const lines = [...having("not run"), ...having("failed")].map(resultLine);
  return [...lines, "", `${results.length} specs: ${counts.join(", ")}`].join("\n");
}
