import { expect, test } from "vitest";
import { classifyError } from "../../../../src/adapters/external/connection.ts";

/** An error as Node or undici throws it. */
function errorOf(code: string | undefined, properties: object = {}): Error {
  return Object.assign(new Error("no"), code === undefined ? {} : { code }, properties);
}

const UNDICI_MESSAGE = "fetch failed";

test.each<{ readonly title: string; readonly error: unknown; readonly fault: string | undefined }>([
  {
    title: "too many open files",
    error: errorOf("EMFILE", { errno: -24 }),
    fault: "not-connected",
  },
  {
    title: "too many open files on the host",
    error: errorOf("ENFILE", { errno: -23 }),
    fault: "not-connected",
  },
  { title: "no buffers", error: errorOf("ENOBUFS", { errno: -105 }), fault: "not-connected" },
  { title: "no network", error: errorOf("ENETDOWN", { errno: -100 }), fault: "not-connected" },
  {
    title: "a refused connection",
    error: errorOf("ECONNREFUSED", { errno: -111 }),
    fault: "not-connected",
  },
  { title: "a connect timeout", error: errorOf("ETIMEDOUT", { errno: -110 }), fault: "timed-out" },
  {
    title: "an unknown host name",
    error: errorOf("ENOTFOUND", { errno: -3008 }),
    fault: "not-resolved",
  },
  {
    title: "a truncated body",
    error: errorOf("ERR_STREAM_PREMATURE_CLOSE"),
    fault: "not-connected",
  },
  {
    title: "an undici error",
    error: errorOf("UND_ERR_RES_EXCEEDED_MAX_SIZE"),
    fault: "not-connected",
  },
  { title: "bad HTTP", error: errorOf("HPE_INVALID_CONSTANT"), fault: "not-connected" },
  { title: "an expired certificate", error: errorOf("CERT_HAS_EXPIRED"), fault: "tls-failed" },
  {
    title: "a code in the cause",
    error: new TypeError(UNDICI_MESSAGE, { cause: errorOf("ENOBUFS", { errno: -105 }) }),
    fault: "not-connected",
  },
  {
    title: "failures of several addresses",
    error: new AggregateError([errorOf("EMFILE", { errno: -24 })]),
    fault: "not-connected",
  },
  {
    title: "the client's request timeout",
    error: new DOMException("late", "TimeoutError"),
    fault: "timed-out",
  },
  { title: "an internal error", error: new TypeError("x is not a function"), fault: undefined },
  { title: "an invalid argument", error: errorOf("ERR_INVALID_ARG_TYPE"), fault: undefined },
  { title: "a thrown string", error: "no", fault: undefined },
])("classifies $title as $fault", ({ error, fault }) => {
  expect(classifyError(error)).toBe(fault);
});
