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
  { heading: "## Agent", prefixes: ["agent", "withheldValuesFile"] },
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
  { heading: "### Helm", prefixes: ["helm"] },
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
    prefixes: ["dependsOn", "gates", "associations", "external", "health"],
  },
  {
    heading: "### Automatic rollback",
    prefixes: ["onFailure", "history"],
  },
  { heading: "### Deployment windows", prefixes: ["windows"] },
  { heading: "### Promotion", prefixes: ["promote"] },
  {
    heading: "## Drift and pruning",
    prefixes: ["prune", "fights"],
  },
  {
    heading: "### Field managers",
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
  { heading: "## Metric checks", prefixes: ["gates.analysis"] },
];
const PREFIXES = SECTIONS.flatMap(({ prefixes }) => prefixes).toSorted(
  (a, b) => b.length - a.length,
);

/** Keys that exist to carry a field or a convention of Flux or Argo CD. */
const TOOL_KEYS = `
  withheldValuesFile replaces commonMetadata namespaceMetadata allow.projects applicationSet resourceSet
  cluster.annotations cluster.argocd
  source.revision source.ignore source.conventions source.directory source.certSecretRef
  source.artifact.mediaType source.artifact.certSecretRef
  helm.chart.certSecretRef helm.versionSuffix helm.versionCounter helm.storageNamespace helm.maxHistory
  helm.postRenderStrategy helm.templateOnly helm.skipSchemaValidation helm.kubeVersion helm.apiVersions
  helm.secretFiles helm.ignoreMissingValuesFiles helm.replacesDefaultValues helm.allowStoreReferences
  helm.parameters helm.fileParameters helm.disableHooks helm.installRetries helm.testOptions helm.crds
  helm.postRenderers helm.skipHooks helm.wait helm.valuesFrom[].targetPath helm.valuesFrom[].literal
  kustomize.patches[].options kustomize.ignoreMissingComponents kustomize.namePrefix kustomize.nameSuffix
  kustomize.labels kustomize.commonAnnotations kustomize.replicas
  decryption.ignoreMac substitute.always
  children.roots children.sources children.aliases children.apply children.waitForRollouts
  children.accept children.exclude children.allowUnsetVariables
  gates.healthChecks windows[].group ignore[].target ignore[].pointer ignore[].driftOnly`;

/** Rules about a kind, in the syntax of the built-in catalogue. */
const CATALOGUE_KEYS = `
  associations external.endpoints health apply.neverRecreate secrets.templates secrets.references
  ownership.autoscalers ownership.allow[].addsOnly ownership.allow[].annotation ownership.allow[].marker`;

/** The page only names these keys and sections. */
export const LEFT_TO_EXPLAIN: ReadonlySet<string> = new Set(
  `${TOOL_KEYS} ${CATALOGUE_KEYS}`.trim().split(/\s+/),
);

/** Groups whose description also explains their keys, so that one row is enough. */
const SELF_EXPLANATORY = /(?:[sS]ecretRef|\.target|\.images)$/;

/** Groups that are spelled out once. Another group refers to one for the keys that they share. */
const SHARED = flattenKeys(readConfigKeys()).filter(({ name }) =>
  /^(?:source\.artifact\.verify|gates\.analysis(?:\[\]\.prometheus\.headers)?|reports\.pullRequest)$/.test(
    shorten(name),
  ),
);

const KEY_NAMES = new Set(flattenKeys(readConfigKeys()).map(({ name }) => name));

/** The headings and tables of the configuration reference, as Markdown. */
export function configurationTables(): string {
  const allRows = readConfigKeys().flatMap(rowsOf);
  const envKeys = new Set(allRows.map(([key]) => envKeyOf(key)));
  const rows = allRows.filter(([{ name }]) => !envKeys.has(name));
  return SECTIONS.flatMap((section) => [
    section.heading,
    section.note ?? "",
    table(
      ["Key", "Description"],
      rows
        .filter(([{ name }]) => sectionOf(name) === section)
        .map(([key, text]) => [keyCell(key), withDefault(key, text)]),
    ),
    nameOmittedKeys(section),
  ])
    .filter(Boolean)
    .join("\n\n");
}

/** A `…File` key shares its row with the `…Env` key that can replace it. */
function envKeyOf({ name }: Key): string | undefined {
  const envKey = name.replace(/File$/, "Env");
  return envKey !== name && KEY_NAMES.has(envKey) ? envKey : undefined;
}

function keyCell(key: Key): string {
  const envKey = envKeyOf(key);
  return envKey === undefined
    ? `\`${key.name}\``
    : `\`${key.name}\`, \`${lastName({ name: envKey })}\``;
}

function withDefault({ schema }: Key, text: string): string {
  const fallback = describeDefault(schema);
  if (["", "`[]`", "`{}`"].includes(fallback)) return text;
  return fallback === "required" ? `${text} Required.` : `${text} Default: ${fallback}.`;
}

function nameOmittedKeys(section: Section): string {
  const names = [...LEFT_TO_EXPLAIN].filter((name) => sectionOf(name) === section);
  return names.length === 0
    ? ""
    : `\`lockstep explain\` describes ${listAsCode(names.toSorted())}.`;
}

function rowsOf(key: Key): (readonly [Key, string])[] {
  if (LEFT_TO_EXPLAIN.has(shorten(key.name))) return [];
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
  return listAsCode(keys.map(lastName));
}

function listAsCode(names: readonly string[]): string {
  return new Intl.ListFormat("en-GB").format(names.map((name) => `\`${name}\``));
}

function linkTo({ name }: Key): string {
  const anchor = sectionOf(name)?.heading.replace(/^#+ /, "").toLowerCase().replaceAll(" ", "-");
  return `[\`${shorten(name)}\`](#${anchor})`;
}

function sectionOf(name: string): Section | undefined {
  const longest = PREFIXES.find((prefix) => shorten(name).startsWith(prefix)) ?? "";
  return SECTIONS.find(({ prefixes }) => prefixes.includes(longest));
}

function lastName({ name }: Pick<Key, "name">): string {
  return name.slice(name.lastIndexOf(".") + 1);
}

function shorten(name: string): string {
  return name.replace("stacks[].", "");
}
