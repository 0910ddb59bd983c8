import { isDeepStrictEqual } from "node:util";
import { describeDefault, flattenKeys, readConfigKeys } from "../../../src/cli/explain/keys.ts";
import { table } from "./generated-parts.ts";

type Key = ReturnType<typeof readConfigKeys>[number];

interface Section {
  readonly heading: string;
  /** A key goes to the section with the longest prefix of its name, without `stacks[].`. */
  readonly prefixes: readonly string[];
  readonly note?: string;
}

const SECTIONS: readonly Section[] = [
  { heading: "## Cluster", prefixes: ["cluster"] },
  { heading: "## Agent", prefixes: ["agent"] },
  { heading: "### Login and OIDC", prefixes: ["agent.auth"] },
  { heading: "## Stack", prefixes: [""] },
  {
    heading: "### Tenant limits",
    prefixes: ["serviceAccount", "allow."],
  },
  {
    heading: "## Git source",
    prefixes: ["source"],
    note: "Set at most one of `tag`, `semver`, `commit`, `revision` and `artifact`.",
  },
  { heading: "## OCI artifact", prefixes: ["source.artifact"] },
  {
    heading: "## Rendering",
    prefixes: [
      "source.allowHosts",
      "source.credentials",
      "source.allowUnpinned",
      "source.trustedRootFile",
      "commonMetadata",
    ],
  },
  { heading: "### Helm chart", prefixes: ["helm"] },
  {
    heading: "### Helm values",
    prefixes: [
      "helm.values",
      "helm.secretFiles",
      "helm.allowStoreReferences",
      "helm.parameters",
      "helm.fileParameters",
      "helm.ignoreMissingValuesFiles",
      "helm.replacesDefaultValues",
    ],
  },
  {
    heading: "### Helm hooks, tests and CRDs",
    prefixes: [
      "helm.wait",
      "helm.test",
      "helm.disableHooks",
      "helm.installRetries",
      "helm.skipHooks",
      "helm.crds",
      "helm.skipCrds",
      "helm.takeOverCrds",
    ],
  },
  { heading: "### Kustomize", prefixes: ["kustomize"] },
  { heading: "### SOPS decryption", prefixes: ["decryption"] },
  { heading: "### Variables", prefixes: ["substitute"] },
  {
    heading: "## Child stacks",
    prefixes: ["children", "applicationSet", "resourceSet"],
  },
  {
    heading: "### Pull request environments",
    prefixes: ["children.pullRequests"],
  },
  {
    heading: "## Ordering and health",
    prefixes: ["dependsOn", "gates"],
  },
  { heading: "### Associations and external targets", prefixes: ["associations", "external"] },
  { heading: "### Health rules", prefixes: ["health"] },
  {
    heading: "### Automatic rollback",
    prefixes: ["onFailure", "history"],
  },
  { heading: "### Deployment windows", prefixes: ["windows"] },
  { heading: "### Promotion", prefixes: ["promote"] },
  {
    heading: "## Drift and pruning",
    prefixes: ["prune", "fights"],
    note: "See [Drift](../concepts/drift.md) and [Pruning](../concepts/pruning.md).",
  },
  {
    heading: "### Field managers and autoscalers",
    prefixes: ["ownership"],
  },
  { heading: "### Ignore rules", prefixes: ["ignore"] },
  { heading: "## Restarts", prefixes: ["secrets"] },
  { heading: "## Notifications", prefixes: ["notifications"] },
  {
    heading: "## Previews",
    prefixes: ["previews"],
    note: "If `reports.pullRequest` is set, previews use its forge and take only `enabled` and `commitStatus`.",
  },
  {
    heading: "## Reports and pull requests",
    prefixes: ["reports"],
  },
  { heading: "## Checks", prefixes: ["gates.analysis"] },
];
const PREFIXES = SECTIONS.flatMap(({ prefixes }) => prefixes).toSorted(
  (a, b) => b.length - a.length,
);

/** Groups whose description also explains their keys, so that one row is enough. */
const SELF_EXPLANATORY = /(?:[sS]ecretRef|\.target|\.images|\.replicas)$/;

/** Groups that are spelled out once. Another group refers to one for the keys that they share. */
const SHARED = flattenKeys(readConfigKeys()).filter(({ name }) =>
  /^(?:source\.artifact\.verify|gates\.analysis(?:\[\]\.prometheus\.headers)?|kustomize\.(?:images|patches)|reports\.pullRequest)$/.test(
    shorten(name),
  ),
);

/** The headings and tables of the configuration reference, as Markdown. */
export function configurationTables(): string {
  const rows = readConfigKeys().flatMap(rowsOf);
  return SECTIONS.flatMap((section) => [
    section.heading,
    section.note ?? "",
    table(
      ["Key", "Default", "Description"],
      rows
        .filter(([{ name }]) => sectionOf(name) === section)
        .map(([{ name, schema }, text]) => [`\`${name}\``, describeDefault(schema), text]),
    ),
  ])
    .filter(Boolean)
    .join("\n\n");
}

function rowsOf(key: Key): (readonly [Key, string])[] {
  const description = key.schema.description ?? "";
  if (key.keys.length === 0) return [[key, description]];
  if (description !== "" && SELF_EXPLANATORY.test(key.name)) {
    return [[key, `${description} ${describeKeys(key.keys)}`]];
  }
  const original = SHARED.some(({ name }) => name === key.name)
    ? undefined
    : SHARED.find((group) => commonKeys(key, group).length > 1);
  const common = original ? commonKeys(key, original) : [];
  const reference = original ? `Takes ${listNames(common)} as in ${linkTo(original)}.` : "";
  const text = `${description} ${reference}`.trim();
  const rest = key.keys.filter((each) => !common.includes(each)).flatMap(rowsOf);
  return text === "" ? rest : [[key, text], ...rest];
}

function describeKeys(keys: readonly Key[]): string {
  const required = keys.filter(({ schema }) => describeDefault(schema) === "required");
  const optional = keys.filter((key) => !required.includes(key));
  return [
    required.length > 0 ? `Requires ${listNames(required)}.` : [],
    optional.length > 0 ? `Takes ${listNames(optional)}.` : [],
  ]
    .flat()
    .join(" ");
}

function commonKeys(group: Key, other: Key): readonly Key[] {
  return group.keys.filter((key) =>
    other.keys.some((each) => isDeepStrictEqual(contentOf(key), contentOf(each))),
  );
}

function contentOf(key: Key): unknown {
  return [
    lastName(key),
    describeDefault(key.schema),
    key.schema.description,
    key.keys.map(contentOf),
  ];
}

function listNames(keys: readonly Key[]): string {
  return new Intl.ListFormat("en-GB").format(keys.map((key) => `\`${lastName(key)}\``));
}

function linkTo({ name }: Key): string {
  const anchor = sectionOf(name)?.heading.replace(/^#+ /, "").toLowerCase().replaceAll(" ", "-");
  return `[\`${shorten(name)}\`](#${anchor})`;
}

function sectionOf(name: string): Section | undefined {
  const longest = PREFIXES.find((prefix) => shorten(name).startsWith(prefix)) ?? "";
  return SECTIONS.find(({ prefixes }) => prefixes.includes(longest));
}

function lastName({ name }: Key): string {
  return name.slice(name.lastIndexOf(".") + 1);
}

function shorten(name: string): string {
  return name.replace("stacks[].", "");
}
