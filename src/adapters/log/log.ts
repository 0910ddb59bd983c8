import { pino } from "pino";
import { maskCredentials } from "../../core/base/masking.ts";
import { visibleText } from "../../core/base/text.ts";
import type { LogFields, LogPort } from "../../ports/log-port.ts";

type LogLevel = "debug" | "info" | "warn" | "error";

export interface LogOptions {
  readonly level: LogLevel;
  /** `json`: a JSON object a line, for programs. `text`: for a terminal. */
  readonly format: "json" | "text";
  /** Takes a whole line with its end. */
  readonly write: (line: string) => void;
}

/** A log that also knows secrets. */
export interface MaskingLog extends LogPort {
  /** From now on no line shows these values, nor their URL-encoded and base64 spellings. Under 4 characters nothing is masked. */
  maskSecrets(values: readonly string[]): void;
  setFormat(format: LogOptions["format"]): void;
}

interface Entry {
  readonly level: LogLevel;
  readonly message: string;
  readonly fields: LogFields;
}

const LEVELS: readonly LogLevel[] = ["debug", "info", "warn", "error"];

/** The agent's log. Credentials are masked before a line is made. */
export function createLog(options: LogOptions): MaskingLog {
  const mask = new SecretMask();
  const formats = { json: jsonLines, text: textLines };
  let emit = formats[options.format](options);
  const levelMin = LEVELS.indexOf(options.level);
  function log(level: LogLevel, message: string, fields: LogFields = {}): void {
    if (LEVELS.indexOf(level) < levelMin) return;
    emit({ level, message: mask.apply(message), fields: maskFields(fields, mask) });
  }
  return {
    debug: (message, fields) => log("debug", message, fields),
    info: (message, fields) => log("info", message, fields),
    warn: (message, fields) => log("warn", message, fields),
    error: (message, fields) => log("error", message, fields),
    setFormat(format) {
      emit = formats[format](options);
    },
    maskSecrets: (values) => mask.add(values),
  };
}

function jsonLines({ write }: LogOptions): (entry: Entry) => void {
  const logger = pino(
    {
      level: "debug",
      base: null,
      timestamp: pino.stdTimeFunctions.isoTime,
      formatters: { level: (label) => ({ level: label }) },
    },
    { write },
  );
  return ({ level, message, fields }) => logger[level](fields, message);
}

function maskFields(fields: LogFields, mask: SecretMask): LogFields {
  return Object.fromEntries(
    Object.entries(fields).map(([key, value]) => [key, maskField(value, mask)]),
  );
}

function maskField(value: LogFields[string], mask: SecretMask): LogFields[string] {
  if (typeof value === "string") return mask.apply(value);
  return typeof value === "object" ? value.map((item) => mask.apply(item)) : value;
}

/** A log line for a terminal: `12:03:04 warn  The remote is down. stack=shop`. Nothing in it moves the cursor. */
function textLines({ write }: LogOptions): (entry: Entry) => void {
  return ({ level, message, fields }) => {
    const time = new Date().toISOString().slice(11, 19);
    const facts = Object.entries(fields).map(([key, value]) => `${key}=${fieldText(value)}`);
    write(`${visibleText([time, level.padEnd(5), message, ...facts].join(" "))}\n`);
  };
}

function fieldText(value: LogFields[string]): string {
  if (typeof value === "string") return /^[^\s"=]+$/.test(value) ? value : JSON.stringify(value);
  return typeof value === "object" ? value.join(",") : String(value);
}

const MASK = "(secret)";

/** Shorter values are words of every text; masking them would hide everything else. */
const SECRET_LENGTH_MIN = 4;
/** The newest are kept. */
const SECRETS_MAX = 1000;

/** Hides registered secrets and what looks like credentials. */
class SecretMask {
  #secrets: readonly string[] = [];
  /** All spellings of the secrets, the longest first, so that no part of one is left. */
  #spellings: readonly string[] = [];

  add(values: readonly string[]): void {
    const usable = values
      .map((value) => value.trim())
      .filter((value) => value.length >= SECRET_LENGTH_MIN);
    this.#secrets = [...new Set([...this.#secrets, ...usable])].slice(-SECRETS_MAX);
    this.#spellings = [...new Set(this.#secrets.flatMap(spellingsOf))].toSorted(
      (a, b) => b.length - a.length,
    );
  }

  apply(text: string): string {
    const masked = this.#spellings.reduce(
      (left, spelling) => left.replaceAll(spelling, MASK),
      text,
    );
    return maskCredentials(masked);
  }
}

/** As it is, in a URL, in base64, and inside of JSON. */
function spellingsOf(secret: string): readonly string[] {
  const bytes = Buffer.from(secret, "utf8");
  return [
    secret,
    // Half a surrogate pair has no spelling in a URL; the bytes hold a replacement character for it.
    encodeURIComponent(bytes.toString("utf8")),
    bytes.toString("base64"),
    JSON.stringify(secret).slice(1, -1),
  ];
}

/** Where log lines go: to a stream, or for a while through somebody who keeps the terminal whole. */
interface LogOutlet {
  /** Takes a whole line with its end. */
  readonly write: (line: string) => void;
  /** Lines go through `print` until the returned function is called. */
  readonly redirect: (print: (line: string) => void) => () => void;
}

/** @param write Where lines go while nobody wants them. */
export function openLogOutlet(write: (line: string) => void): LogOutlet {
  let present = write;
  return {
    write: (line) => present(line),
    redirect(print) {
      const before = present;
      present = print;
      return () => {
        present = before;
      };
    },
  };
}
