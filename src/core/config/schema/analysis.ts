import { z } from "zod";
import { isCredentialName } from "../../model/base/credential-names.ts";
import { parseObjectId } from "../../model/object/object-id.ts";
import { type Checked, invalid } from "../../model/values/checked.ts";
import { checkDuration } from "../../model/values/duration.ts";
import { checkHeaderName, checkHeaderValue, checkSecretKey } from "../values/check-headers.ts";
import { checkHttpUrl, checkPrometheusUrl } from "../values/check-url.ts";
import { fillPlaceholders } from "../values/placeholders.ts";
import {
  boundedList,
  dnsLabel,
  encodeIssueData,
  optionalFlag,
  section,
  text,
  wholeNumber,
} from "./fields.ts";
import { secretRefConfig } from "./secret-refs.ts";

export const ANALYSIS_CHECKS_MAX = 20;
const CHILD_GATES_MAX = 50;
const HEADERS_MAX = 10;
const QUERY_LENGTH_MAX = 4096;

type TextCheck = (value: string) => Checked<string>;

const bound = z.number({ error: () => encodeIssueData("a number, such as 0.01") }).optional();

const secretRef = secretRefConfig
  .optional()
  .describe(
    "Secret with `bearerToken`, `token`, or `username` and `password`, and perhaps `ca.crt`. Needs HTTPS.",
  );

function hasNoPlainCredentials(server: { url: string; secretRef?: unknown }): boolean {
  return server.secretRef === undefined || !server.url.startsWith("http:");
}

const PLAIN_CREDENTIALS = {
  message: "would send credentials over plain HTTP",
  params: { expected: "an https:// URL, or no secretRef" },
};

function hasSecretForHeaders(server: {
  headers?: readonly { secretKey?: unknown }[] | undefined;
  secretRef?: unknown;
}): boolean {
  const { headers = [] } = server;
  return server.secretRef !== undefined || headers.every((each) => each.secretKey === undefined);
}

const NO_SECRET_FOR_HEADERS = {
  message: "has a header with a secretKey, but no Secret",
  params: { expected: "a secretRef" },
};

const header = section({
  name: text(checkHeaderName).describe(
    "Name of a header to send, such as `X-Scope-OrgID`. Up to 10.",
  ),
  value: text(checkHeaderValue).optional().describe("Value of the header, unless it is secret."),
  secretKey: text(checkSecretKey)
    .optional()
    .describe("The key in `secretRef` that holds the header's value."),
})
  .refine((each) => (each.value === undefined) !== (each.secretKey === undefined), {
    message: "does not have exactly one value",
    params: { expected: "either value or secretKey" },
  })
  .refine((each) => each.value === undefined || !isCredentialName(each.name), {
    message: "has a credential in plain text",
    params: { expected: "secretKey instead of value" },
  });

const headers = boundedList(header, HEADERS_MAX, `at most ${HEADERS_MAX} headers`)
  .refine((list) => new Set(list.map(({ name }) => name.toLowerCase())).size === list.length, {
    message: "has two headers with the same name",
    params: { expected: "unique names" },
  })
  .optional();

/** @param adapt Wraps the check of each key that may hold placeholders. */
function analysisOf(adapt: (check: TextCheck) => TextCheck) {
  const prometheus = section({
    url: text(adapt(checkPrometheusUrl)).describe(
      "URL of Prometheus, or of a server with its API. Its host must be in `external.allow`.",
    ),
    query: text(checkQuery).describe(
      "PromQL that returns an instant vector or a scalar. Up to 4,096 characters.",
    ),
    min: bound.describe("Lowest value that passes, for every series."),
    max: bound.describe("Highest value that passes, for every series."),
    ignoreWarnings: optionalFlag.describe(
      "If `true`, an answer with warnings is judged. Otherwise it is unknown, because data may be missing.",
    ),
    headers,
    secretRef,
  })
    .refine(({ min, max }) => (min ?? max) !== undefined, {
      message: "has no bound",
      params: { expected: "min, max or both" },
    })
    .refine(({ min = -Infinity, max = Infinity }) => min <= max, {
      message: "has a min above its max",
      params: { expected: "bounds that a value can meet" },
    })
    .refine(hasNoPlainCredentials, PLAIN_CREDENTIALS)
    .refine(hasSecretForHeaders, NO_SECRET_FOR_HEADERS);
  const http = section({
    url: text(adapt(checkHttpUrl)).describe(
      "URL that must answer a GET with 2xx within 10 seconds. Its host must be in `external.allow`.",
    ),
    headers,
    secretRef,
  })
    .refine(hasNoPlainCredentials, PLAIN_CREDENTIALS)
    .refine(hasSecretForHeaders, NO_SECRET_FOR_HEADERS);
  const check = section({
    name: dnsLabel.describe("Unique name of the check. A stack may have 20 checks."),
    object: text(adapt(checkObject))
      .optional()
      .describe(
        "The object that the check judges, as `Kind[.group]/[namespace/]name`. If omitted, the whole stack.",
      ),
    every: text(checkDuration("1s", "1h"))
      .prefault("30s")
      .describe("Time between two runs, 1s to 1h."),
    failures: wholeNumber({ min: 1, max: 100 })
      .default(3)
      .describe("Failures in a row that fail the rollout, 1 to 100."),
    prometheus: prometheus.optional(),
    http: http.optional(),
  }).refine((each) => (each.prometheus === undefined) !== (each.http === undefined), {
    message: "does not have exactly one kind of check",
    params: { expected: "either prometheus or http" },
  });
  return boundedList(check, ANALYSIS_CHECKS_MAX, `at most ${ANALYSIS_CHECKS_MAX} checks`).refine(
    (checks) => new Set(checks.map(({ name }) => name)).size === checks.length,
    { message: "has two checks with the same name", params: { expected: "unique names" } },
  );
}

/** `stacks[].gates.analysis`. */
export const analysisConfig = analysisOf((check) => check);

/** `stacks[].gates.stableFor`. */
export const stableForConfig = text(checkDuration("0s", "24h")).optional();

const namePatterns = boundedList(text(checkPattern), 100, "at most 100 patterns").optional();

/** `stacks[].children.gates`. */
export const childGatesConfig = boundedList(
  section({
    stacks: namePatterns.describe(
      "Names of the stacks below this one that get the entry, with `*` as a wildcard and `!` to exclude. If omitted, all. Up to 50 entries.",
    ),
    namespaces: namePatterns.describe(
      "Like `stacks`, for the children's `namespace`. Both must match.",
    ),
    stableFor: stableForConfig.describe(
      "The `gates.stableFor` of the selected children, unless they declare one.",
    ),
    analysis: analysisOf(allowPlaceholders).optional(),
  }),
  CHILD_GATES_MAX,
  `at most ${CHILD_GATES_MAX} entries`,
);

function allowPlaceholders(check: TextCheck): TextCheck {
  return (template) => {
    const checked = check(fillPlaceholders(template, { stack: "a", namespace: "a", name: "a" }));
    return checked.ok ? { ok: true, value: template } : checked;
  };
}

function checkObject(value: string): Checked<string> {
  const id = parseObjectId(value);
  if (id !== undefined && /^[a-z0-9.-]{1,320}$/.test(id.namespace + id.name)) {
    return { ok: true, value };
  }
  return invalid(
    "is not a valid object ID",
    "Kind[.group]/[namespace/]name, such as Deployment.apps/shop",
  );
}

function checkQuery(value: string): Checked<string> {
  if (value.trim() !== "" && value.length <= QUERY_LENGTH_MAX) return { ok: true, value };
  return invalid("is empty or too long", `PromQL of at most ${QUERY_LENGTH_MAX} characters`);
}

function checkPattern(value: string): Checked<string> {
  if (/^!?[a-z0-9*-]{1,63}$/.test(value)) return { ok: true, value };
  return invalid("is not a valid pattern", 'a name with * as a wildcard, or "!name" to exclude');
}
