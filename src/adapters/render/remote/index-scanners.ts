/** Finds the text of one chart's entries in an index that arrives in pieces, without parsing it. */
export interface Scanner {
  /** The length of the text that it holds. */
  readonly pendingLength: number;
  write(text: string): void;
  /** `unknown-layout` if it did not find the index's `entries`, or their end. */
  end(): "scanned" | "unknown-layout";
}

/** Entries are passed on in batches of about this length, because each parse has a fixed cost. */
const BATCH_LENGTH = 32 * 1024;
const ENTRIES_KEY = /^(["']?)entries\1\s*:\s*(?:#|$)/;
const QUOTED_OR_PLAIN_KEY = /^(["']?)([^\s"':]+)\1\s*:(?:\s|$)/;
const PLAIN_KEY = /^(\w+):(?:\s|$)/;
const LIST_ITEM = /^-(?:\s+|$)/;
const USED_FIELDS: ReadonlySet<string> = new Set(["version", "urls", "digest", "created"]);

/** Follows the indentation of block-style YAML. */
export class YamlIndexScanner implements Scanner {
  readonly #name: string;
  readonly #onBatch: (text: string) => void;
  #partialLine = "";
  #hasEntries = false;
  #place: "outside" | "other-chart" | "chart" = "outside";
  #chartIndent: number | undefined;
  #entryIndent: number | undefined;
  /** Unset in an entry that is not a plain block mapping. All of its lines are kept. */
  #fieldIndent: number | undefined;
  #isFieldUsed = true;
  #keyLine = "";
  #batch = "";

  /** @param onBatch Receives a YAML mapping from the chart's name to some of its entries. */
  constructor(name: string, onBatch: (text: string) => void) {
    this.#name = name;
    this.#onBatch = onBatch;
  }

  get pendingLength(): number {
    return this.#partialLine.length + this.#batch.length;
  }

  write(text: string): void {
    const lines = (this.#partialLine + text).split("\n");
    this.#partialLine = lines.pop() ?? "";
    for (const line of lines) this.#readLine(line);
  }

  end(): "scanned" | "unknown-layout" {
    this.#readLine(this.#partialLine);
    this.#moveTo("outside");
    return this.#hasEntries ? "scanned" : "unknown-layout";
  }

  #readLine(line: string): void {
    const content = line.trimStart();
    if (content === "" || content.startsWith("#")) return;
    const indent = line.length - content.length;
    if (indent === 0) this.#moveTo(ENTRIES_KEY.test(line) ? "other-chart" : "outside");
    if (indent === 0 || this.#place === "outside") return;
    this.#chartIndent ??= indent;
    if (indent === this.#chartIndent && !content.startsWith("-")) this.#readChartKey(line);
    else if (this.#place === "chart") this.#readEntryLine(line, indent);
  }

  #readChartKey(line: string): void {
    const key = QUOTED_OR_PLAIN_KEY.exec(line.trimStart())?.[2];
    this.#hasEntries ||= key !== undefined;
    this.#moveTo(key === this.#name ? "chart" : "other-chart");
    this.#keyLine = `${line}\n`;
  }

  #readEntryLine(line: string, indent: number): void {
    this.#entryIndent ??= indent;
    const item = indent === this.#entryIndent ? LIST_ITEM.exec(line.slice(indent)) : null;
    const column = indent + (item?.[0].length ?? 0);
    const field = PLAIN_KEY.exec(line.slice(column))?.[1];
    if (item !== null) this.#startEntry(field === undefined ? undefined : column);
    if (item !== null || (column === this.#fieldIndent && line[column] !== "-")) {
      this.#isFieldUsed = field === undefined || USED_FIELDS.has(field);
    }
    if (this.#isFieldUsed) this.#batch += `${line}\n`;
    else if (item !== null) this.#batch += `${line.slice(0, column)}\n`;
  }

  #startEntry(fieldIndent: number | undefined): void {
    if (this.#batch.length > BATCH_LENGTH) this.#flush();
    this.#fieldIndent = fieldIndent;
  }

  #moveTo(place: "outside" | "other-chart" | "chart"): void {
    if (this.#place === "chart") this.#flush();
    this.#place = place;
  }

  #flush(): void {
    this.#onBatch(this.#keyLine + this.#batch);
    this.#batch = "";
  }
}

/** The nesting of an entry in `{"entries": {"name": [{`. */
const ENTRY_DEPTH = 4;
/** Matches the start of a member, without its spaces, and captures its key. */
const FLOW_KEY = /^(["']?)([^"':]+)\1:/;
const FLOW_KEY_LENGTH_MAX = 1024;

/** Follows the brackets, strings and comments of JSON or flow-style YAML. */
export class FlowIndexScanner implements Scanner {
  readonly #name: string;
  readonly #onEntry: (text: string) => void;
  /** The keys of the open collections at the two outer levels. */
  readonly #keys: (string | undefined)[] = [undefined, undefined];
  /** The start of the current member at those levels. */
  #memberText = "";
  #depth = 0;
  /** The character that ends the current string or comment. */
  #closer: string | undefined;
  #isEscaped = false;
  /** Inside an unquoted value, a quote is an ordinary character. */
  #isInPlainValue = false;
  #isAfterSpace = true;
  #hasEntries = false;
  /** While an entry is being read: its text in earlier pieces, and its start in this one. */
  #capture: { earlierText: string; start: number } | undefined;

  /** @param onEntry Receives the text of one entry of the chart. */
  constructor(name: string, onEntry: (text: string) => void) {
    this.#name = name;
    this.#onEntry = onEntry;
  }

  get pendingLength(): number {
    return this.#capture?.earlierText.length ?? 0;
  }

  write(text: string): void {
    for (let index = 0; index < text.length; index += 1) {
      const character = text.charAt(index);
      if (this.#closer === undefined) this.#readUnquoted(text, index);
      else this.#readEnclosed(character);
      this.#isAfterSpace = character <= " ";
    }
    this.#capture &&= { earlierText: this.#captured(text, text.length), start: 0 };
  }

  end(): "scanned" | "unknown-layout" {
    return this.#hasEntries && this.#depth === 0 ? "scanned" : "unknown-layout";
  }

  get #isAtEntry(): boolean {
    return (
      this.#depth === ENTRY_DEPTH && this.#keys[0] === "entries" && this.#keys[1] === this.#name
    );
  }

  #readEnclosed(character: string): void {
    if (this.#closer !== "\n") this.#addToMember(character);
    if (this.#isEscaped) this.#isEscaped = false;
    else if (character === this.#closer) this.#closer = undefined;
    else this.#isEscaped = character === "\\" && this.#closer === '"';
  }

  #readUnquoted(text: string, index: number): void {
    const character = text.charAt(index);
    if (character <= " ") return;
    if (character === "#" && this.#isAfterSpace) this.#closer = "\n";
    else if ("{[,]}".includes(character)) this.#readPunctuation(text, index);
    else {
      this.#addToMember(character);
      if ((character === '"' || character === "'") && !this.#isInPlainValue) {
        this.#closer = character;
      } else this.#isInPlainValue = character !== ":";
    }
  }

  #addToMember(character: string): void {
    const mayBeKey = this.#depth <= this.#keys.length;
    if (mayBeKey && this.#memberText.length < FLOW_KEY_LENGTH_MAX) this.#memberText += character;
  }

  #readPunctuation(text: string, index: number): void {
    const character = text[index];
    if (character === "{" || character === "[") this.#open(index);
    else if (character !== ",") this.#close(text, index);
    this.#memberText = "";
    this.#isInPlainValue = false;
  }

  #open(index: number): void {
    if (this.#depth >= 1 && this.#depth <= this.#keys.length) {
      this.#keys[this.#depth - 1] = FLOW_KEY.exec(this.#memberText)?.[2];
    }
    this.#depth += 1;
    this.#hasEntries ||= this.#depth === 2 && this.#keys[0] === "entries";
    if (this.#isAtEntry) this.#capture = { earlierText: "", start: index };
  }

  #close(text: string, index: number): void {
    if (this.#isAtEntry) {
      this.#onEntry(this.#captured(text, index + 1));
      this.#capture = undefined;
    }
    this.#depth -= 1;
  }

  #captured(text: string, end: number): string {
    const { earlierText = "", start = end } = this.#capture ?? {};
    return earlierText + text.slice(start, end);
  }
}
