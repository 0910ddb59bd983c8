import { expect, test } from "vitest";
import { translateNetworkError } from "../../../../src/adapters/http/network-errors.ts";

const DENIED = systemError("connect", "EPERM");

test.each([
  ["connect EPERM", "unreachable", DENIED],
  ["connect EACCES", "unreachable", systemError("connect", "EACCES")],
  ["connect EPERM for every address", "unreachable", new AggregateError([DENIED, DENIED])],
  ["connect EPERM as a cause", "unreachable", new Error("failed", { cause: DENIED })],
  ["connect ETIMEDOUT", "timed-out", systemError("connect", "ETIMEDOUT")],
])("%s is reported as %s", (_, code, error) => {
  expect(translateNetworkError(error, "https://git.example")?.code).toBe(code);
});

test.each(["EPERM", "EACCES"])("%s for a file is not a network error", (code) => {
  expect(translateNetworkError(systemError("open", code), "https://git.example")).toBeUndefined();
});

function systemError(syscall: string, code: string): Error {
  return Object.assign(new Error(`${syscall} ${code}`), { syscall, code });
}
