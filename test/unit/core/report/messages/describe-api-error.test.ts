import { expect, test } from "vitest";
import { describeApiError } from "../../../../../src/core/report/messages/errors.ts";

const WEB = "Deployment.apps/shop/web";

test.each([
  [
    { id: "", code: "timed-out", message: "no answer." },
    "no answer (timed-out). Check the address and the network. Lockstep will retry",
  ],
  [
    { id: WEB, code: "quota", message: "exceeded" },
    `${WEB}: exceeded (quota). Raise the quota or reduce usage. Lockstep will retry`,
  ],
  [
    { id: WEB, code: "forbidden", message: `${WEB}: no` },
    `${WEB}: no (forbidden). Grant the account this permission`,
  ],
  [
    {
      id: WEB,
      code: "invalid",
      message: "expected string, got &value.valueUnstructured{Value:20}",
    },
    `${WEB}: expected string, got &value.valueUnstructured{Value:20} (invalid). Put the value in quotes in Git`,
  ],
  [
    { id: WEB, code: "unreachable", message: "Internal error occurred: range is full" },
    `${WEB}: Internal error occurred: range is full (unreachable). Lockstep will retry`,
  ],
  // `refused-component` means that the manifest is invalid. The location comes first, so that
  // editors can link it. The object is named once.
  [
    { id: WEB, code: "refused-component", message: `a.yaml:1:1: ${WEB} waits for itself` },
    `a.yaml:1:1: ${WEB} waits for itself (refused-component)`,
  ],
  [
    { id: WEB, code: "refused-component", message: `a.yaml:1:1: ${WEB}2 waits for itself` },
    `${WEB}: a.yaml:1:1: ${WEB}2 waits for itself (refused-component)`,
  ],
  [
    {
      id: "",
      code: "immutable",
      message: "no. To keep the object as it is, put its live value in Git. Or not",
    },
    "no (immutable). To keep the object as it is, put its live value in Git. Or not",
  ],
  [
    { id: "", code: "unreachable", message: "the server's certificate is not trusted; set caFile" },
    "the server's certificate is not trusted; set caFile (unreachable)",
  ],
  [
    { id: "", code: "unreachable", message: "expired (CERT_HAS_EXPIRED)" },
    "expired (CERT_HAS_EXPIRED) (unreachable). Check the server's certificate and the configured CA. Lockstep will retry",
  ],
  // `not-found` has no fixed advice, so the message gives it.
  [
    { id: "", code: "not-found", message: "the folder a does not exist: check source.url" },
    "the folder a does not exist: check source.url (not-found)",
  ],
])("describes %j", (error, sentence) => {
  expect(describeApiError(error)).toBe(sentence);
});
