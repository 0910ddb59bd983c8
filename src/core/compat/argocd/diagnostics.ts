import type { Warning } from "../../manifests/manifest.ts";
import type { Problem } from "../../model/base/problem.ts";

/** Collects the errors and warnings about the values of one Application or override file. */
export class Diagnostics {
  readonly problems: Problem[] = [];
  readonly warnings: Warning[] = [];
  readonly #where: string;
  readonly #subject: string;
  readonly #accepted: readonly string[];

  /** @param accepted The unsupported fields that `children.accept` tells Lockstep to ignore. */
  constructor(where: string, subject: string, accepted: readonly string[] = []) {
    this.#where = where;
    this.#subject = subject;
    this.#accepted = accepted;
  }

  /** @param what Continues a sentence that starts with the subject. */
  fail(what: string, expected: string, code?: Problem["code"]): void {
    const where = this.#where;
    this.problems.push({
      where,
      what: `${this.#subject} ${what}`,
      expected,
      ...(code && { code }),
    });
  }

  warn(what: string, topic: string): void {
    this.warnings.push({ where: this.#where, what: `${this.#subject} ${what}`, topic });
  }

  accepts(field: string): boolean {
    return this.#accepted.includes(field);
  }

  /** Reports an unsupported value of a supported field, unless the administrator accepts the field. */
  refuse(path: string, value: string): void {
    const field = `Application.${path}`;
    if (this.accepts(field)) return;
    this.fail(
      `has ${JSON.stringify(value.slice(0, 200))} in ${path}, which is not supported`,
      `the value to be removed, or ${field} in children.accept, in the agent's configuration`,
    );
  }
}
