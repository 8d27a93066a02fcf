/** Splits JSON or YAML into records and parses each one separately, so that memory use does not grow with the file. */
import { CST, Lexer, parseDocument, visit } from "yaml";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import { isJsonObject, type ParsedJson, type ParsedJsonObject, parseBigJson } from "../../../base/text/big-json.ts";
import { lineFeeds } from "../../../base/text/line-feeds.ts";
import { terminalText } from "../../../base/text/terminal-text.ts";
import { type Chunks, fileText, lineError } from "./file-text.ts";
import { uneditedRecord } from "./yaml-record.ts";

export interface RawRecord {
  readonly line: number;
  readonly fields: ParsedJsonObject;
  /**
   * True for an element of `kvs` in the output of `get -w json`. The enclosing response object follows as a separate
   * record, with an empty `kvs`.
   */
  readonly isInResponse: boolean;
}

interface Splitter {
  push(text: string): Iterable<RawRecord>;
  end(): Iterable<RawRecord>;
}

export const RECORD_LENGTH_MAX: number = 32 << 20;
/** A valid JSON record has about ten values. */
const JSON_VALUES_MAX = 1000;
/**
 * The YAML library takes up to 1 kB for a token, 200 bytes for a line of a scalar, and 32 bytes for a character in
 * double quotes. Any value of 1.5 MiB, etcd's default limit, is within these limits in any style. They do not apply
 * to a record as an export wrote it.
 */
export const YAML_RECORD_LIMITS: Readonly<Record<"tokens" | "lines" | "quotedLength", number>> = {
  tokens: 20_000,
  lines: 2_000_000,
  quotedLength: 12 << 20,
};
/** A valid record is flat. The library formats a collection that is a key again at each level of nesting. */
const YAML_PATH_MAX = 16;
const TOO_MANY_ITEMS = "the record has too many items: a key and its value must be strings";

/**
 * Yields the records of each chunk. The caller must consume them before it requests the next chunk. Throws ToolError.
 */
export async function* rawRecords(chunks: Chunks): AsyncIterable<Iterable<RawRecord>> {
  let splitter: Splitter | undefined;
  let line = 1;
  for await (const text of fileText(chunks)) {
    if (splitter === undefined && /\S/.test(text))
      splitter = /^\s*[[{]/.test(text) ? new JsonSplitter(line) : new YamlSplitter(line);
    if (splitter === undefined) line += lineFeeds(text);
    else yield splitter.push(text);
  }
  if (splitter !== undefined) yield splitter.end();
}

const TYPING_MISTAKES: readonly [RegExp, string][] = [
  [/^```/m, "a Markdown fence"],
  [/^(\/\/|\/\*)/, "a comment, which JSON does not allow"],
  [/,\s*\}$/, "a trailing comma"],
  [/^ *-.*\n *\t/s, "a tab as indentation"],
  [/\u00a0/, "a no-break space"],
  [/[\u201c\u201d]/, "typographic quotes"],
];

/** Accumulates the text of a record that is not complete yet. */
class PendingRecord {
  readonly line: number;
  #joined = "";
  /** Joined in batches, because a string that grows by `+=` keeps 32 bytes for each part. */
  readonly #parts: string[] = [];
  #length = 0;

  constructor(line: number) {
    this.line = line;
  }

  get text(): string {
    this.#join();
    return this.#joined;
  }

  add(text: string): void {
    if (this.#parts.push(text) === 1000) this.#join();
    this.#length += text.length;
    if (this.#length > RECORD_LENGTH_MAX) throw this.error("the record exceeds the limit of 32 MiB");
  }

  #join(): void {
    if (this.#parts.length > 0) this.#joined += this.#parts.splice(0).join("");
  }

  error(reason: string, offset: number = 0): Error {
    return lineError(this.line + lineFeeds(this.text.slice(0, offset)), terminalText(reason));
  }

  /** Returns a syntax error. Adds a likely typing mistake as the cause, because the parsers do not identify those. */
  syntaxError(reason: string, offset: number = 0): Error {
    const cause = TYPING_MISTAKES.find(([pattern]) => pattern.test(this.text))?.[1];
    return this.error(cause === undefined ? reason : `${reason}; the record has ${cause}`, offset);
  }
}

/** Splits a sequence of JSON objects. They may be one per line or pretty-printed, and may be wrapped in an array. */
class JsonSplitter implements Splitter {
  #line: number;
  #isInString = false;
  #isEscaped = false;
  /** The last character that was neither whitespace nor inside a string. */
  #previous = "";
  /** The bracket nesting depth within the current record. */
  #depth = 0;
  /**
   * The number of fields in the current record. Used to detect duplicate names, of which the parser would silently keep
   * the last.
   */
  #fieldCount = 0;
  #record: PendingRecord | undefined;
  /** The `get -w json` response whose `kvs` array is being read. */
  #response: PendingRecord | undefined;
  #isInList = false;

  constructor(line: number) {
    this.#line = line;
  }

  *push(text: string): Iterable<RawRecord> {
    let from = 0;
    for (let at = 0; at < text.length; at++) {
      const character = text[at]!;
      if (!this.#isStructure(character)) continue;
      if (this.#record === undefined) {
        from = at;
        this.#betweenRecords(character);
      } else if (this.#isBoundary(character)) {
        this.#record.add(text.slice(from, at + 1));
        from = at + 1;
        yield* this.#atBoundary(this.#record);
      }
      this.#previous = character;
    }
    this.#record?.add(text.slice(from));
  }

  end(): Iterable<RawRecord> {
    if (this.#record !== undefined || this.#response !== undefined || this.#isInList)
      throw lineError(this.#record?.line ?? this.#line - 1, "the JSON is incomplete: the file may be truncated");
    return [];
  }

  /**
   * Tracks string state, and returns whether the character is JSON structure. False for whitespace, and for the
   * characters of a string after its opening quote.
   */
  #isStructure(character: string): boolean {
    if (this.#isInString) {
      if (character === "\n") throw lineError(this.#line, "a string is not closed: the line may be truncated");
      this.#isInString = this.#isEscaped || character !== '"';
      this.#isEscaped = !this.#isEscaped && character === "\\";
      return false;
    }
    if (character === "\n") this.#line++;
    this.#isInString = character === '"';
    return !" \t\n".includes(character);
  }

  #betweenRecords(character: string): void {
    const response = this.#response;
    if (character === "{") {
      this.#record = new PendingRecord(this.#line);
      this.#fieldCount = 0;
      this.#depth = 1;
    } else if (character === "]" && response !== undefined) {
      this.#record = response;
      this.#fieldCount = 0;
      this.#response = undefined;
      this.#depth = 1;
    } else if (character === (this.#isInList ? "]" : "[") && response === undefined) this.#isInList = !this.#isInList;
    else if (character !== ",")
      throw lineError(this.#line, `expected a JSON object, but found '${terminalText(character)}'`);
  }

  /** True if the character ends the record, or opens an array in one of the record's top-level fields. */
  #isBoundary(character: string): boolean {
    if (character === ":" && this.#depth === 1) this.#fieldCount++;
    if (character === "}" || character === "]") return --this.#depth === 0;
    if (character !== "{" && character !== "[") return false;
    if (this.#depth === 1 && this.#previous !== ":")
      throw this.#record!.error("invalid JSON: the object is not closed");
    return ++this.#depth === 2 && character === "[";
  }

  *#atBoundary(record: PendingRecord): Iterable<RawRecord> {
    this.#record = undefined;
    if (this.#depth > 0) {
      if (this.#response !== undefined || !/^\s*\{[^[]*"kvs"\s*:\s*\[$/.test(record.text))
        throw record.error("unexpected list: a key and its value must be strings", record.text.length);
      this.#response = record;
      return;
    }
    let values = 0;
    const parsed = parseBigJson(record.text, () => {
      if (++values > JSON_VALUES_MAX) throw record.error(TOO_MANY_ITEMS);
    });
    if (!parsed.ok) throw record.syntaxError(`invalid JSON: ${parsed.reason}`, parsed.offset);
    const fields = parsed.value as ParsedJsonObject;
    if (Object.keys(fields).length < this.#fieldCount) throw record.error("a field is given twice");
    yield { line: record.line, fields, isInResponse: this.#response !== undefined };
  }
}

const NOT_A_RECORD = 'expected a JSON object or a YAML list item with "key" and "value"';

/** Splits a YAML block sequence. An item ends where the next line starts with a dash at the same indentation. */
class YamlSplitter implements Splitter {
  #current: PendingRecord;
  #record: PendingRecord | undefined;
  #indentation: string | undefined;

  constructor(line: number) {
    this.#current = new PendingRecord(line);
  }

  *push(text: string): Iterable<RawRecord> {
    for (const part of text.split(/(?<=\n)/)) {
      this.#current.add(part);
      if (!part.endsWith("\n")) continue;
      yield* this.#takeLine(this.#current);
      this.#current = new PendingRecord(this.#current.line + 1);
    }
  }

  *end(): Iterable<RawRecord> {
    const record = this.#record;
    this.#record = undefined;
    if (record === undefined) return;
    const unedited = uneditedRecord(record.text);
    const items = unedited === undefined ? parseYaml(record) : [unedited];
    const fields: ParsedJson | undefined = Array.isArray(items) && items.length === 1 ? items[0] : undefined;
    if (!isJsonObject(fields)) throw record.error(NOT_A_RECORD);
    yield { line: record.line, fields, isInResponse: false };
  }

  *#takeLine(line: PendingRecord): Iterable<RawRecord> {
    const indentation = /^( *)-\s/.exec(line.text)?.[1];
    this.#indentation ??= indentation;
    if (indentation !== undefined && indentation === this.#indentation) {
      yield* this.end();
      this.#record = line;
    } else if (/^(---|\.\.\.|%YAML \S+)\s+(#|$)/.test(line.text)) yield* this.end();
    else if (this.#record !== undefined) this.#record.add(line.text);
    else if (!/^\s*(#|$)/.test(line.text)) throw line.syntaxError(NOT_A_RECORD);
  }
}

/**
 * Returns a record's text without the comments at its end, where an export shows a decoded object. Throws ToolError if
 * the rest exceeds a limit.
 */
function boundedYaml(record: PendingRecord): string {
  const { text } = record;
  if (text.length <= YAML_RECORD_LIMITS.tokens) return text;
  if (lineFeeds(text) > YAML_RECORD_LIMITS.lines)
    throw record.error("the record exceeds the limit of 2,000,000 lines; use valueBase64 or JSON");
  let [tokens, offset, end] = [0, 0, 0];
  let isScalar = false;
  for (const token of new Lexer().lex(text)) {
    const type: string | null = isScalar ? "text" : CST.tokenType(token);
    isScalar = type === "scalar";
    // These are the lexer's markers, which are not in the text.
    if (isScalar || type === "doc-mode" || type === "flow-error-end") continue;
    offset += token.length;
    tokens++;
    if (type === "comment" || type === "space" || type === "newline") continue;
    if (tokens > YAML_RECORD_LIMITS.tokens) throw record.error(TOO_MANY_ITEMS);
    if (type === "double-quoted-scalar" && token.length > YAML_RECORD_LIMITS.quotedLength)
      throw record.error("the text in double quotes exceeds the limit of 12 MiB; use valueBase64 or JSON");
    end = offset;
  }
  return text.slice(0, text.indexOf("\n", end - 1) + 1);
}

/**
 * Parses a record with YAML's failsafe schema. Every scalar is a string, so `1.10` and `no` stay as they were typed.
 */
function parseYaml(record: PendingRecord): ParsedJson {
  const document = parseDocument(boundedYaml(record), { schema: "failsafe", prettyErrors: false, logLevel: "error" });
  const [problem] = [...document.errors, ...document.warnings];
  if (problem !== undefined)
    throw record.syntaxError(`invalid YAML: ${problem.message}`, Math.min(problem.pos[0], record.text.length - 1));
  visit(document, {
    Alias(_, { range }): void {
      throw record.error("put text in quotes if it starts with *", range?.[0]);
    },
    Collection(_, __, path): void {
      if (path.length > YAML_PATH_MAX) throw record.error(TOO_MANY_ITEMS);
    },
    Scalar(_, { anchor, type, value, range }): void {
      // YAML reads an unquoted password such as `&x9` or `#x9` as an empty value. The user would not notice, because
      // the diff of a secret is masked.
      if (anchor !== undefined || (type === "PLAIN" && value === ""))
        throw record.error("put text in quotes if it is empty or starts with & or #", range?.[0]);
    },
  });
  try {
    return document.toJS() as ParsedJson;
  } catch (error) {
    throw record.error(`invalid YAML: ${reasonOf(error)}`);
  }
}
