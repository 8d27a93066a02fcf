/**
 * Validates and formats JSON and YAML. Formatting changes only the layout: scalars keep their text, so numbers are
 * never rounded.
 */
import { type Document, isAlias, isNode, isScalar, isSeq, parseAllDocuments, visit } from "yaml";

export type Syntax = "json" | "yaml";

/** Longer YAML is not checked. The parser's search for duplicate keys is quadratic, and would freeze the page. */
const YAML_CHARACTERS_MAX = 200_000;
/** Limits the formatted output, whose indentation grows with the square of the nesting depth. */
const FORMATTED_CHARACTERS_MAX = 16_000_000;
/** Each token of JSON costs about 100 bytes while it is formatted. */
const JSON_TOKENS_MAX = 2_000_000;
const BOM = "\ufeff";

/** Returns a message about the first syntax error, or undefined for valid text. */
export function syntaxProblem(text: string, syntax: Syntax): string | undefined {
  if (syntax === "yaml" && text.length > YAML_CHARACTERS_MAX) return "Not checked: YAML of over 200,000 characters.";
  try {
    if (syntax === "json") JSON.parse(withoutBom(text));
    else parseYaml(withoutBom(text));
    return undefined;
  } catch (error) {
    return `Not valid ${syntax.toUpperCase()}: ${(error as Error).message.split(":\n")[0]}`;
  }
}

/** Formats the text, preserving a byte order mark and CRLF line endings. */
export function formatted(text: string, syntax: Syntax): { text: string } | { problem: string } {
  const problem = syntaxProblem(text, syntax);
  if (problem !== undefined) return { problem };
  const body = (syntax === "json" ? formatJson : formatYaml)(withoutBom(text).replaceAll("\r\n", "\n"));
  if (body === undefined) return { problem: "This value cannot be formatted safely, so it was left as it is." };
  return { text: (text.startsWith(BOM) ? BOM : "") + (text.includes("\r\n") ? body.replaceAll("\n", "\r\n") : body) };
}

function withoutBom(text: string): string {
  return text.startsWith(BOM) ? text.slice(1) : text;
}

function formatJson(text: string): string | undefined {
  let depth = 0;
  let tokens = 0;
  let result = "";
  // A string ends at a quote after an even number of backslashes. A group for each escape would overflow the stack.
  for (const [token] of text.matchAll(/"[\s\S]*?(?<!\\)(?:\\\\)*"|[{[]\s*[}\]]|[\w.+-]+|\S/g)) {
    if (token === "{" || token === "[") result += `${token}\n${"  ".repeat(++depth)}`;
    else if (token === "}" || token === "]") result += `\n${"  ".repeat(--depth)}${token}`;
    else if (token === ",") result += `,\n${"  ".repeat(depth)}`;
    else result += token === ":" ? ": " : token.replace(/^([{[])\s+/, "$1");
    if (result.length > FORMATTED_CHARACTERS_MAX || ++tokens > JSON_TOKENS_MAX) return undefined;
  }
  return text.endsWith("\n") ? `${result}\n` : result;
}

/** Parses with YAML's failsafe schema, in which every scalar is a string. */
function parseYaml(text: string): Document[] {
  const documents = parseAllDocuments(text, { schema: "failsafe", resolveKnownTags: false });
  const [error] = "empty" in documents ? documents.errors : documents.flatMap(({ errors }) => errors);
  if (error !== undefined) throw error;
  for (const document of documents) {
    const anchors = new Set<string | undefined>();
    visit(document, {
      Value: (_, { anchor }) => void anchors.add(anchor),
      Alias: (_, { source }) => {
        if (!anchors.has(source)) throw new Error(`the alias *${source} has no anchor before it`);
      },
    });
  }
  return documents;
}

function formatYaml(text: string): string | undefined {
  const documents = parseYaml(text);
  if (documents.length === 0) return text;
  const result = documents.map((each) => each.toString({ lineWidth: 0, flowCollectionPadding: false })).join("");
  const isSame = syntaxProblem(result, "yaml") === undefined && dataOf(parseYaml(result)) === dataOf(documents);
  return isSame ? result : undefined;
}

/**
 * Serializes everything in the documents that can affect their values under any YAML schema, to verify that formatting
 * changed nothing. Quoting is included, because `1` and `"1"` differ.
 */
function dataOf(documents: readonly Document[]): string {
  const nodes: unknown[] = [];
  for (const document of documents) {
    visit(document, (position, node, { length: depth }) => {
      if (!isNode(node)) return;
      const content = isScalar(node) ? [node.source, node.type === "PLAIN"] : isAlias(node) ? node.source : isSeq(node);
      nodes.push([depth, position, node.tag, node.anchor, content]);
    });
  }
  return JSON.stringify(nodes);
}
