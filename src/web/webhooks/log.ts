import type { LogFields, LogPort } from "../../ports/log-port.ts";
import type { HookOutcome } from "../../ports/metrics-port.ts";

/** What is said of hooks that nobody looks for; each of them at most once in this time, in milliseconds. */
const QUIET_MS = 60_000;

const MESSAGES: Readonly<Record<Exclude<HookOutcome, "rung">, string>> = {
  "no-stack": "webhook ignored: no stack uses its repository; check source.url",
  unsigned: "webhook rejected: it has no signature; set the webhook secret on the forge",
  forged: "webhook rejected: its signature does not match the secret in agent.hooks",
  "too-large": "webhook rejected: its body is larger than 25 MiB",
  cut: "webhook rejected: its body was incomplete or timed out",
  "wrong-path": "webhook rejected: unknown path; send it to /hooks/git",
  "wrong-method": "webhook rejected: /hooks/git only accepts POST",
  "wrong-type":
    "webhook rejected: unsupported content type; choose JSON or form encoding on the forge",
  "no-secret": "rejecting all webhooks",
};

/** Says what went wrong with hooks, in one line for each kind, however many come. @param now Epoch milliseconds. */
export function openHookLog(
  log: LogPort,
  now: () => number,
): (outcome: HookOutcome, fields: LogFields) => void {
  const told = new Map<HookOutcome, { readonly atMs: number; more: number }>();
  return (outcome, fields) => {
    if (outcome === "rung") return;
    const last = told.get(outcome);
    if (last !== undefined && now() < last.atMs + QUIET_MS) {
      last.more += 1;
      return;
    }
    told.set(outcome, { atMs: now(), more: 0 });
    const more = last === undefined || last.more === 0 ? {} : { moreSinceTheLast: last.more };
    log.warn(MESSAGES[outcome], { ...fields, ...more });
  };
}
