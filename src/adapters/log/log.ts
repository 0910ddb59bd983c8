import { pino } from "pino";
import { maskCredentials } from "../../core/model/base/masking.ts";
import { escapeInvisibleCharacters } from "../../core/model/base/text.ts";
import type { LogFields, LogPort } from "../../ports/log-port.ts";

type LogLevel = "debug" | "info" | "warn" | "error";

export interface LogOptions {
  readonly level: LogLevel;
  /** `json` prints one JSON object per line. `text` is for a terminal. */
  readonly format: "json" | "text";
  /** Receives a whole line, including its newline. */
  readonly write: (line: string) => void;
}

export interface MaskingLog extends LogPort {
  /**
   * Masks these values in all later lines, even when URL-encoded or in base64. Values under 4
   * characters are ignored.
   */
  maskSecrets(values: readonly string[]): void;
  setFormat(format: LogOptions["format"]): void;
}

interface Entry {
  readonly level: LogLevel;
  readonly message: string;
  readonly fields: LogFields;
}

const LEVELS: readonly LogLevel[] = ["debug", "info", "warn", "error"];

/** Creates the agent's log. Credentials are masked before a line is formatted. */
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

/**
 * Formats lines for a terminal: `12:03:04 warn The remote is down. stack=shop`. Control characters
 * are escaped.
 */
function textLines({ write }: LogOptions): (entry: Entry) => void {
  return ({ level, message, fields }) => {
    const time = new Date().toISOString().slice(11, 19);
    const pairs = Object.entries(fields).map(([key, value]) => `${key}=${formatField(value)}`);
    write(`${escapeInvisibleCharacters([time, level.padEnd(5), message, ...pairs].join(" "))}\n`);
  };
}

function formatField(value: LogFields[string]): string {
  if (typeof value === "string") return /^[^\s"=]+$/.test(value) ? value : JSON.stringify(value);
  return typeof value === "object" ? value.join(",") : String(value);
}

const MASK = "(secret)";

/** Shorter secrets are not masked, because they also occur in ordinary text. */
const SECRET_LENGTH_MIN = 4;
/** The most secrets that are masked. Beyond this, the oldest are dropped. */
const SECRETS_MAX = 1000;

/** Hides registered secrets and what looks like credentials. */
class SecretMask {
  #secrets: readonly string[] = [];
  /** All encodings of the secrets, longest first, so that none is left partly visible. */
  #encodings: readonly string[] = [];

  add(values: readonly string[]): void {
    const maskableValues = values
      .map((value) => value.trim())
      .filter((value) => value.length >= SECRET_LENGTH_MIN);
    this.#secrets = [...new Set([...this.#secrets, ...maskableValues])].slice(-SECRETS_MAX);
    this.#encodings = [...new Set(this.#secrets.flatMap(encodingsOf))].toSorted(
      (a, b) => b.length - a.length,
    );
  }

  apply(text: string): string {
    const masked = this.#encodings.reduce(
      (partlyMasked, encoding) => partlyMasked.replaceAll(encoding, MASK),
      text,
    );
    return maskCredentials(masked);
  }
}

/** The secret as plain text, URL-encoded, in base64 and JSON-escaped. */
function encodingsOf(secret: string): readonly string[] {
  const bytes = Buffer.from(secret, "utf8");
  return [
    secret,
    // `encodeURIComponent` throws on a lone surrogate. The round trip through UTF-8 replaces it.
    encodeURIComponent(bytes.toString("utf8")),
    bytes.toString("base64"),
    JSON.stringify(secret).slice(1, -1),
  ];
}

/** Sends log lines to a stream, or temporarily to a live display that owns the terminal. */
interface LogSink {
  /** Receives a whole line, including its newline. */
  readonly write: (line: string) => void;
  /** Sends lines to `print` until the returned function is called. */
  readonly redirect: (print: (line: string) => void) => () => void;
}

/** @param write Receives the lines while there is no redirect. */
export function createLogSink(write: (line: string) => void): LogSink {
  let currentWriter = write;
  return {
    write: (line) => currentWriter(line),
    redirect(print) {
      const previousWriter = currentWriter;
      currentWriter = print;
      return () => {
        currentWriter = previousWriter;
      };
    },
  };
}
