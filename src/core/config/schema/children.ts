import { z } from "zod";
import {
  IMAGE_KINDS,
  NOTIFICATION_KINDS,
  SOURCE_KINDS,
} from "../../catalogue/delivery/automation.ts";
import { CONVENTIONS } from "../../catalogue/delivery/tool-names.ts";
import { type Checked, invalid } from "../../model/values/checked.ts";
import { checkHeaderName } from "../values/check-headers.ts";
import { kindOfEntry } from "../values/entries.ts";
import { STRING_CHECKS } from "../values/text.ts";
import { childGatesConfig } from "./analysis.ts";
import { rootsConfig } from "./argocd.ts";
import { environmentsConfig } from "./environments.ts";
import { optionalFlag, plainString, section, stackName, text, wholeNumber } from "./fields.ts";

/** The formats in which rendered manifests may declare child stacks. */
const DECLARATION_FORMATS = ["lockstep", ...CONVENTIONS] as const;

export const CONFIGURABLE_SOURCE_KINDS: readonly string[] = [
  "GitRepository",
  "HelmRepository",
  "OCIRepository",
];

// The type is shallow, because TypeScript cannot make a recursive one immutable.
const sourceSpec: z.ZodType<object> = z.record(z.string(), z.json());

/** `stacks[].children`. */
export const childrenConfig = section({
  folders: z
    .array(text(checkFolderPattern))
    .default([])
    .describe("Patterns of folders that each become a child, such as `/apps/*`."),
  nameFrom: z
    .enum(["folder", "wildcard"])
    .optional()
    .describe(
      "Names a folder's child after the `folder` itself (the default), or after the folders that the pattern's `wildcard` matches.",
    ),
  name: text(checkNamePattern)
    .optional()
    .describe(
      'A pattern for the name and namespace of a folder\'s child, such as `"{name}-staging"`. Changing it renames the children.',
    ),
  from: z
    .array(z.enum(DECLARATION_FORMATS))
    .default([])
    .describe(
      "Makes a child of each `Stack` document (`lockstep`), or of each object of `flux` or `argocd`.",
    ),
  roots: rootsConfig.optional(),
  aliases: z
    .array(plainString)
    .optional()
    .describe("Other URLs by which Flux or Argo CD objects name the stack's repository."),
  accept: z
    .array(text(checkFieldName))
    .optional()
    .describe(
      "Unsupported fields of Flux or Argo CD objects to ignore, such as `GitRepository.spec.verify`.",
    ),
  exclude: z
    .array(text(checkApplication))
    .optional()
    .describe("Applications that stay with Flux or Argo CD, such as `HelmRelease/shop/web`."),
  apply: z
    .array(text(checkAppliedKind))
    .optional()
    .describe(
      "Flux kinds to apply as ordinary objects, such as `ImagePolicy`, or single sources as `GitRepository/namespace/name`.",
    ),
  waitForRollouts: optionalFlag.describe(
    "If `true`, a Flux child waits until its dependencies have rolled out, even where Flux would not.",
  ),
  allowUnsetVariables: optionalFlag.describe(
    "If `true`, a variable that is not set is empty, with a warning, as before kustomize-controller 1.9.",
  ),
  sources: z
    .record(z.string(), sourceSpec)
    .refine((sources) => Object.keys(sources).every(isSourceName), {
      message: "has an invalid key",
      params: { expected: `Kind/namespace/name of a ${CONFIGURABLE_SOURCE_KINDS.join(", ")}` },
    })
    .optional()
    .describe(
      "The `spec` of Flux sources, by `Kind/namespace/name`. Each replaces that in Git. For a GitRepository, `{}` means the stack's own source.",
    ),
  allow: section({
    repositories: z
      .array(plainString)
      .default([])
      .describe("Repository URLs that a child may sync, at any ref. `*` matches within one name."),
    serviceAccounts: z
      .array(text(checkAccountPattern))
      .default([])
      .describe("Accounts that a child may use, as `namespace/name`, with `*` as a wildcard."),
    delegates: z
      .array(text(checkAccountPattern))
      .default([])
      .describe("Accounts whose stacks may give their children another of `serviceAccounts`."),
    stacks: z
      .array(stackName)
      .default([])
      .describe("Names of former stacks whose state and objects a child may take over."),
    agentNamespace: z
      .array(stackName)
      .optional()
      .describe("Children that may write in the agent's namespace, and so read all secrets."),
    analysis: optionalFlag.describe(
      "If `true`, a declaration in Git may set `gates.analysis`. Its queries can read any metric.",
    ),
    checkHeaders: z
      .array(text(checkHeaderName))
      .optional()
      .describe(
        "Headers that such a check may set, to any value. A tenant's header opens every tenant.",
      ),
  }).prefault({}),
  gates: childGatesConfig.optional(),
  pullRequests: environmentsConfig.optional(),
  limit: section({
    stacks: wholeNumber({ min: 1, max: 100_000 })
      .default(2_000)
      .describe("Maximum number of stacks below this one, up to 100,000."),
    depth: wholeNumber({ min: 1, max: 32 })
      .default(8)
      .describe("Maximum number of levels of children, up to 32."),
  }).prefault({}),
});

export function checkFolderPattern(pattern: string): Checked<string> {
  const folder = STRING_CHECKS.folder(pattern.replace(/^!?\/?/, ""));
  if (folder.ok && folder.value !== "." && !/\*\*|[?[\]{}]/.test(pattern)) {
    return { ok: true, value: pattern };
  }
  return invalid(
    "is not a valid folder pattern",
    'a path in which * matches within one name, such as /apps/*, or "!/apps/draft" to exclude',
  );
}

function checkNamePattern(pattern: string): Checked<string> {
  if (pattern.includes("{name}") && STRING_CHECKS.stackName(pattern.replace("{name}", "a")).ok) {
    return { ok: true, value: pattern };
  }
  return invalid(
    "is not a valid name pattern",
    '{name} once, with up to 39 lower-case letters, digits and inner hyphens, such as "{name}-staging"',
  );
}

function checkAppliedKind(entry: string): Checked<string> {
  const kinds = [...IMAGE_KINDS, ...NOTIFICATION_KINDS.keys(), ...SOURCE_KINDS];
  const [, kind = ""] = /^(\w+)(?:\/[^/\s]{1,63}\/[^/\s]{1,253})?$/.exec(entry) ?? [];
  if (kinds.includes(kind)) return { ok: true, value: entry };
  return invalid("is not a kind that can be applied", `one of ${kinds.join(", ")}`);
}

function checkApplication(entry: string): Checked<string> {
  const kinds = ["Kustomization", "HelmRelease", "ResourceSet", "Application", "ApplicationSet"];
  if (kinds.includes(kindOfEntry(entry))) return { ok: true, value: entry };
  return invalid("is not an application", `kind/namespace/name, with one of ${kinds.join(", ")}`);
}

export function checkReplacedObject(entry: string): Checked<string> {
  const kinds = ["Kustomization", "HelmRelease"];
  if (kinds.includes(kindOfEntry(entry))) return { ok: true, value: entry };
  return invalid("is not an object of Flux", `kind/namespace/name, with ${kinds.join(" or ")}`);
}

function isSourceName(entry: string): boolean {
  return CONFIGURABLE_SOURCE_KINDS.includes(kindOfEntry(entry));
}

function checkFieldName(name: string): Checked<string> {
  if (/^[A-Z]\w*\.\S{1,300}$/.test(name)) return { ok: true, value: name };
  return invalid("is not a valid field", "a kind and a path, such as GitRepository.spec.verify");
}

function checkAccountPattern(pattern: string): Checked<string> {
  if (/^[a-z\d*-]{1,63}\/[a-z\d*.-]{1,253}$/.test(pattern)) return { ok: true, value: pattern };
  return invalid("is not a valid service account", 'namespace/name, such as "team-*/deployer"');
}
