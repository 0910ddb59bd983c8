/**
 * The fields of a log line. Never pass Secret values or credentials; the adapter's masking is only
 * a safety net.
 */
export type LogFields = Readonly<Record<string, string | number | boolean | readonly string[]>>;

/** The agent's log, on stderr. A message is one sentence, and details go into fields. */
export interface LogPort {
  debug(message: string, fields?: LogFields): void;
  info(message: string, fields?: LogFields): void;
  warn(message: string, fields?: LogFields): void;
  error(message: string, fields?: LogFields): void;
}
