import { isKindName, parseKind } from "../../model/object/object-id.ts";
import { type Checked, invalid } from "../../model/values/checked.ts";
import { parseGate } from "../../rollout/graph/model/edge.ts";
import { checkBranch } from "./git.ts";
import { isLabelKey } from "./labels.ts";
import {
  checkHostAndPort,
  checkHostPattern,
  type ListenAddress,
  LOOPBACK_HOSTS,
  parseListen,
} from "./network.ts";

/** Validators of string settings, by type of value. `plain` accepts any printable string. */
export const STRING_CHECKS = {
  dnsLabel: (text: string) => checkDnsLabel(text, 63),
  stackName: (text: string) => checkDnsLabel(text, 40),
  plain: checkPlainString,
  folder: checkFolder,
  reportFolder: checkReportFolder,
  listen: checkListen,
  loopbackListen: checkLoopbackListen,
  kind: checkKind,
  kindPattern: checkKindPattern,
  field: checkField,
  gate: checkGate,
  labelKey: checkLabelKey,
  pathPattern: checkPathPattern,
  branchPattern: checkBranchPattern,
  externalHost: checkHostAndPort,
  hostPattern: checkHostPattern,
} as const;

/** @see https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#dns-label-names */
function checkDnsLabel(text: string, lengthMax: number): Checked<string> {
  if (text.length <= lengthMax && /^[a-z0-9]([a-z0-9-]*[a-z0-9])?$/.test(text)) {
    return { ok: true, value: text };
  }
  return invalid(
    "is not a valid name",
    `lower-case letters, digits and inner hyphens, at most ${lengthMax} characters`,
  );
}

function checkPlainString(text: string): Checked<string> {
  if (text !== "" && text.length <= 1024 && !/\p{C}/u.test(text)) return { ok: true, value: text };
  return invalid("is empty, too long or unprintable", "a string of 1 to 1024 characters");
}

/**
 * Normalises a folder in a repository: no `./` and no leading or trailing slash. `.` is the root.
 */
function checkFolder(text: string): Checked<string> {
  const parts = text.split("/").filter((part) => part !== "" && part !== ".");
  const isInside =
    text !== "" && !text.startsWith("/") && parts.every((part) => part !== ".." && part !== ".git");
  if (isInside && text.length <= 1024 && !/[\p{C}\\]/u.test(text)) {
    return { ok: true, value: parts.length === 0 ? "." : parts.join("/") };
  }
  return invalid(
    "is not a valid path inside the repository",
    "a relative path without .. segments, or . for the root",
  );
}

function checkReportFolder(text: string): Checked<string> {
  const checked = checkFolder(text);
  if (!checked.ok || checked.value !== ".") return checked;
  return invalid(
    "is the root of the repository",
    "a dedicated folder, because manifests under it are not synced",
  );
}

function checkListen(text: string): Checked<ListenAddress> {
  const value = parseListen(text);
  if (value !== undefined) return { ok: true, value };
  return invalid(
    "is not a valid listen address",
    "host:port, such as 127.0.0.1:8080 or [::1]:8080",
  );
}

/**
 * Accepts only the hosts in the embedded cluster's certificate. The cluster is protected by just a
 * token, so it must not be reachable from other machines.
 */
function checkLoopbackListen(text: string): Checked<ListenAddress> {
  const checked = checkListen(text);
  const expected = `one of ${LOOPBACK_HOSTS.join(", ")} and a port, such as 127.0.0.1:6443 (0: any free port)`;
  if (!checked.ok) return { ...checked, expected };
  return LOOPBACK_HOSTS.includes(checked.value.host)
    ? checked
    : invalid("is not a loopback address", expected);
}

function checkKind(text: string): Checked<string> {
  if (
    /^[A-Za-z][A-Za-z0-9]*(\.[a-z0-9]([a-z0-9.-]*[a-z0-9])?)?$/.test(text) &&
    isKindName(parseKind(text))
  ) {
    return { ok: true, value: text };
  }
  return invalid("is not a valid kind", "Kind or Kind.group, such as Deployment.apps or ConfigMap");
}

/** Validates a kind, or a pattern: `*.group` or `Kind.*.group`. */
function checkKindPattern(text: string): Checked<string> {
  const checked = checkKind(text.replace(/^(?:\w+\.)?\*\./, "Kind."));
  return checked.ok ? { ok: true, value: text } : checked;
}

function checkField(text: string): Checked<string> {
  if (/^[A-Za-z_][\w-]*(\[\])?(\.[A-Za-z_][\w-]*(\[\])?)*(\["[\w./-]+"\])?$/.test(text)) {
    return { ok: true, value: text };
  }
  return invalid(
    "is not a valid field path",
    "field names separated by dots, with [] after lists: spec.elasticsearchRefs[]",
  );
}

function checkGate(text: string): Checked<string> {
  if (parseGate(text) !== undefined) return { ok: true, value: text.trim() };
  return invalid(
    "is not a valid gate",
    "exists, ready, rolled-out, lockstep, or a semver range such as >=3.13 <5",
  );
}

function checkPathPattern(text: string): Checked<string> {
  if (/^\/[^\p{C}]*$/u.test(text) && text.length <= 1024) return { ok: true, value: text };
  return invalid(
    "is not a valid JSON pointer",
    "a JSON pointer such as /spec/replicas, with * for any one segment",
  );
}

/** Validates a branch name that may contain `{cluster}` and `{stack}`. */
function checkBranchPattern(text: string): Checked<string> {
  const expanded = text.replaceAll("{cluster}", "c").replaceAll("{stack}", "s");
  if (/[{}]/.test(expanded)) {
    return invalid("has an unknown placeholder", "only {cluster} and {stack} in braces");
  }
  const checked = checkBranch(expanded);
  return checked.ok ? { ok: true, value: text } : checked;
}

const RESERVED_PREFIX = /^(?:lockstep\.dev|applyset\.kubernetes\.io)\//;

/**
 * Validates the key of a label that makes the agent skip an object.
 *
 * @see
 * https://kubernetes.io/docs/concepts/overview/working-with-objects/labels/#syntax-and-character-set
 */
function checkLabelKey(text: string): Checked<string> {
  const isKey = isLabelKey(text);
  if (isKey && !RESERVED_PREFIX.test(text)) return { ok: true, value: text };
  return invalid(
    isKey ? "is reserved by Lockstep or ApplySet" : "is not a valid label key",
    "your own label key, such as example.org/hands-off",
  );
}

/**
 * Validates a field pattern of `secrets.references`. Only one `**` is allowed, which keeps the
 * search linear in the size of the object.
 */
export function checkFieldPattern(text: string): Checked<string> {
  const steps = text.split(".");
  const names = steps.filter((step) => step !== "**");
  const isValid =
    steps.length - names.length <= 1 &&
    steps.at(-1) !== "**" &&
    names.every((name) => /^(\*|\*?[\w-]+)(\[\])?$/.test(name));
  if (isValid) return { ok: true, value: text };
  return invalid(
    "is not a valid field pattern",
    "field names separated by dots, with at most one **: spec.tls.secretName or spec.**.*SecretRef",
  );
}
