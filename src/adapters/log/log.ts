import { pino } from "pino";
import { maskCredentials } from "../../core/model/base/masking.ts";
import { escapeInvisibleCharacters } from "../../core/model/base/text.ts";
import { KnownCredentials } from "../../core/model/masking/known-credentials.ts";
import { OutputMask } from "../../core/model/masking/output-mask.ts";
import type { LogFields, LogPort } from "../../ports/log-port.ts";

type LogLevel = "debug" | "info" | "warn" | "error";

export interface LogOptions {
  readonly level: LogLevel;
  /** `json` prints one JSON object per line. `text` is for a terminal. */
  readonly format: "json" | "text";
  /** Receives a whole line, including its newline. */
  readonly write: (line: string) => void;
}

export interface Log extends LogPort {
  setFormat(format: LogOptions["format"]): void;
}

interface Entry {
  readonly level: LogLevel;
  readonly message: string;
  readonly fields: LogFields;
}

const LEVELS: readonly LogLevel[] = ["debug", "info", "warn", "error"];

/** Creates the agent's log. Credentials are masked before a line is formatted. */
export function createLog(options: LogOptions, credentials = new KnownCredentials()): Log {
  const mask = new OutputMask(credentials);
  const formats = { json: jsonLines, text: textLines };
  let emit = formats[options.format](options);
  const levelMin = LEVELS.indexOf(options.level);
  function log(level: LogLevel, message: string, fields: LogFields = {}): void {
    if (LEVELS.indexOf(level) < levelMin) return;
    const masked = mask.apply({ message, fields });
    emit({ level, message: masked.message, fields: maskFields(masked.fields) });
  }
  return {
    debug: (message, fields) => log("debug", message, fields),
    info: (message, fields) => log("info", message, fields),
    warn: (message, fields) => log("warn", message, fields),
    error: (message, fields) => log("error", message, fields),
    setFormat(format) {
      emit = formats[format](options);
    },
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

function maskFields(fields: LogFields): LogFields {
  return Object.fromEntries(Object.entries(fields).map(([key, value]) => [key, maskField(value)]));
}

function maskField(value: LogFields[string]): LogFields[string] {
  if (typeof value === "string") return maskCredentials(value);
  return typeof value === "object" ? value.map(maskCredentials) : value;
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
