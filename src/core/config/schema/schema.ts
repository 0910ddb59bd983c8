import { z } from "zod";
import { REFERENCE_FORMATS } from "../../catalogue/schema/integration.ts";
import { CONVENTIONS } from "../../manifests/files/conventions.ts";
import { MODES } from "../../model/base/mode.ts";
import { type Checked, invalid } from "../values/checked.ts";
import { DEFAULTS } from "../values/defaults.ts";
import { checkDuration } from "../values/duration.ts";
import {
  checkForgeApi,
  checkForgeLabel,
  checkForgeRepository,
  FORGES,
} from "../values/forge-address.ts";
import {
  checkBranch,
  checkCommit,
  checkEmail,
  checkPersonName,
  checkSemverRange,
  checkSourceUrl,
  checkTag,
  checkTrailer,
} from "../values/git.ts";
import {
  checkDottedPath,
  checkExpression,
  checkFieldPath,
  checkManagerPattern,
} from "../values/rules.ts";
import { checkSchedule } from "../values/schedule.ts";
import { checkFieldPattern, STRING_CHECKS } from "../values/text.ts";
import { directoryConfig, namespaceMetadataConfig, projectConfig } from "./argocd.ts";
import { chartConfig } from "./chart.ts";
import { childrenConfig } from "./children.ts";
import { boundedList, section, text, wholeNumber } from "./fields.ts";
import { celConfig, healthChecksConfig } from "./health-checks.ts";
import { ignoreConfig } from "./ignore.ts";
import { autoscalerConfig, endpointConfig, recreateConfig } from "./integrations.ts";
import { kustomizeConfig } from "./kustomize.ts";
import { receiverConfig } from "./notifications.ts";
import { commonMetadataConfig, helmRenderKeys } from "./render.ts";
import { onFailureConfig, windowsConfig } from "./rollouts.ts";
import { artifactConfig, checkRevision, secretRefConfig, secretRefKeys } from "./sources.ts";
import { substituteConfig } from "./substitution.ts";
import { valuesFromConfig } from "./values-from.ts";

const serviceAccountConfig = text(checkServiceAccount);

const allowConfig = section({
  namespaces: z.array(text(STRING_CHECKS.label)).default([]),
  kinds: z.array(text(STRING_CHECKS.kind)).default([]),
  projects: z.array(projectConfig).optional(),
});

function checkServiceAccount(rawValue: string): Checked<{ namespace?: string; name: string }> {
  const [, namespace, name] =
    /^(?:([^/]+)\/)?([a-z0-9](?:[a-z0-9.-]{0,251}[a-z0-9])?)$/.exec(rawValue) ?? [];
  if (name === undefined || !STRING_CHECKS.label(namespace ?? "default").ok) {
    return invalid(
      "is not a valid service account",
      "name or namespace/name, such as shop/deployer",
    );
  }
  return { ok: true, value: namespace === undefined ? { name } : { namespace, name } };
}

/**
 * Allows dots and up to 253 characters, so that the name of any Argo CD Application passes as the
 * default release name. Helm enforces its own, shorter limit.
 */
function checkReleaseName(value: string): Checked<string> {
  const isValid =
    value.length <= 253 && value.split(".").every((each) => STRING_CHECKS.label(each).ok);
  return isValid ? { ok: true, value } : STRING_CHECKS.label(value);
}

const HOUR_MS = 3_600_000;

const dnsLabel = text(STRING_CHECKS.label);
const plainString = text(STRING_CHECKS.plain);
const kind = text(STRING_CHECKS.kind);
const pathPattern = text(STRING_CHECKS.pathPattern);
const listen = text(STRING_CHECKS.listen);
const loopbackListen = text(STRING_CHECKS.loopbackListen);
const mode = z.enum(MODES);
/** Whether dependents are held while their target's version is unknown. */
const unknownVersion = z.enum(["hold", "allow"]).default("hold");

const cluster = section({
  name: dnsLabel,
  connect: z.enum(["embedded", "in-cluster", "kubeconfig"]),
  kubeconfig: plainString.optional(),
  context: plainString.optional(),
  labels: z.record(z.string(), z.string()).optional(),
  annotations: z.record(z.string(), z.string()).optional(),
  embedded: section({
    listen: loopbackListen.default({ host: "127.0.0.1", port: 0 }),
    podStart: text(checkDuration("0s", "1h")).default(1600),
  }).prefault({}),
});

const webhooks = section({
  listen: listen.default(DEFAULTS.webhooks),
  secretFile: plainString.optional(),
  secretEnv: plainString.optional(),
});

const agent = section({
  name: dnsLabel.default("lockstep"),
  renamedFrom: z.array(plainString).default([]),
  namespace: dnsLabel.default("lockstep-system"),
  workDir: plainString.default(".lockstep"),
  /** The listen address of the status page. */
  page: listen.default(DEFAULTS.page),
  probes: listen.default(DEFAULTS.probes),
  /** The listener for webhooks from a forge. */
  hooks: webhooks.optional(),
  concurrency: wholeNumber({ min: 1, max: 256 }).default(16),
});

const credentials = section({
  host: text(STRING_CHECKS.externalHost),
  username: plainString.optional(),
  tokenFile: plainString.optional(),
  tokenEnv: plainString.optional(),
  caFile: plainString.optional(),
}).refine(({ tokenFile, tokenEnv }) => tokenFile === undefined || tokenEnv === undefined, {
  message: "has both tokenFile and tokenEnv",
  params: { expected: "only one of them" },
});

const helm = section({
  chart: chartConfig.optional(),
  versionSuffix: z.enum(["digest", "commit"]).optional(),
  releaseName: text(checkReleaseName).optional(),
  storageNamespace: dnsLabel.optional(),
  valuesFiles: z.array(plainString).default([]),
  values: z.record(z.string(), z.json()).default({}),
  valuesFrom: valuesFromConfig.optional(),
  skipCrds: z.boolean().optional(),
  takeOverCrds: z.boolean().optional(),
  wait: z.boolean().default(true),
  ...helmRenderKeys,
});

const source = section({
  url: text(checkSourceUrl),
  branch: text(checkBranch).default(DEFAULTS.sourceBranch),
  tag: text(checkTag).optional(),
  semver: text(checkSemverRange).optional(),
  commit: text(checkCommit).optional(),
  revision: text(checkRevision).optional(),
  artifact: artifactConfig.optional(),
  ...secretRefKeys,
  /** Further rules in the format of `.sourceignore`. */
  ignore: z.string().optional(),
  path: text(STRING_CHECKS.folder).default(DEFAULTS.sourcePath),
  /** Skips the files that Flux or Argo CD would skip. */
  conventions: z.enum(CONVENTIONS).optional(),
  directory: directoryConfig.optional(),
  username: plainString.optional(),
  tokenFile: plainString.optional(),
  tokenEnv: plainString.optional(),
  caFile: plainString.optional(),
  mirror: z.boolean().optional(),
  githubApp: section({
    appId: wholeNumber({ min: 1, max: 2 ** 31 - 1 }),
    privateKeyFile: plainString,
  }).optional(),
  sshKeyFile: plainString.optional(),
  knownHostsFile: plainString.optional(),
  verify: section({ keysFile: plainString }).optional(),
  allowHosts: z.array(text(STRING_CHECKS.hostPattern)).default([]),
  credentials: z.array(credentials).default([]),
});

const association = section({
  kind: text(STRING_CHECKS.kindPattern),
  field: text(STRING_CHECKS.field),
  target: kind,
  gate: text(STRING_CHECKS.gate).default("lockstep"),
  compare: z.enum(["full", "minor"]).default("full"),
  /** Shows the dependency without waiting for it. */
  informational: z.boolean().default(false),
  optional: z.boolean().optional(),
  /** The format of the reference in `field`, such as `labels` or `ObjectSelector`. */
  selector: z.enum(REFERENCE_FORMATS).optional(),
  unknownVersion,
  /** Where the target's running version is read: from its status, or from its pods. */
  trust: z.enum(["status", "pods"]).default("status"),
  enabled: z.boolean().default(true),
}).refine((entry) => !entry.enabled || entry.gate !== "lockstep" || !entry.kind.includes("*"), {
  // Before a downgrade, Lockstep lists the dependents of each `lockstep` gate (a version gate), and
  // a kind pattern cannot be listed.
  message: "has a kind pattern and the gate lockstep",
  params: { expected: "another gate, or one entry for each kind" },
});

const health = section({
  kind: text(STRING_CHECKS.kindPattern),
  ready: text(checkExpression).optional(),
  progressing: text(checkExpression).optional(),
  failed: text(checkExpression).optional(),
  cel: celConfig.optional(),
  observedGeneration: z.enum(["required", "optional", "ignored"]).optional(),
  workloads: z.enum(["required", "ignored"]).optional(),
  version: section({
    declared: text(checkFieldPath),
    running: text(checkFieldPath).optional(),
    container: plainString.optional(),
    podLabel: text(STRING_CHECKS.skipLabel).optional(),
    podField: text(checkFieldPath).optional(),
    replicas: text(checkFieldPath).optional(),
    runningReplicas: z.array(text(checkFieldPath)).optional(),
    unless: text(checkExpression).optional(),
  }).optional(),
});

const ownership = section({
  allow: z
    .array(
      section({
        manager: text(checkManagerPattern),
        operation: z.enum(["Apply", "Update"]).optional(),
        kinds: z.array(kind).default([]),
        paths: z.array(pathPattern).default([]),
        addsOnly: z.boolean().optional(),
        annotation: plainString.optional(),
        /** The rule applies only while the manager owns this annotation. */
        marker: plainString.optional(),
        reason: plainString.optional(),
      }),
    )
    .default([]),
  autoscalers: z.array(autoscalerConfig).optional(),
  revert: z.array(pathPattern).default([]),
  strict: z.boolean().default(false),
});

const prune = section({
  enabled: z.boolean().default(true),
  limit: section({
    objects: wholeNumber({ min: 0, max: 100_000 }).default(10),
    percent: wholeNumber({ min: 0, max: 100 }).default(20),
  }).prefault({}),
  allowKinds: z.array(kind).default([]),
  /** The deprecated name of `allowKinds`: protected kinds that may be pruned. */
  protected: z.array(kind).default([]),
});

const external = section({
  endpoints: z.array(endpointConfig).optional(),
  allow: z.array(text(STRING_CHECKS.externalHost)).default([]),
  poll: text(checkDuration("1s", "1h")).default(30_000),
});

const fights = section({
  budget: wholeNumber({ min: 1, max: 100 }).default(5),
  window: text(checkDuration("1s", "24h")).default(600_000),
  /** Whether reverts slow down or stop after `budget` reverts within one `window`. */
  onBudget: z.enum(["slow", "stop"]).default("slow"),
});

const secrets = section({
  watch: z.enum(["labelled", "all", "off"]).default("labelled"),
  window: text(checkDuration("0s", "1h")).default(5_000),
  imagePullSecrets: z.boolean().default(false),
  /** How many workloads may restart at the same time. */
  rollAtOnce: wholeNumber({ min: 1, max: 1_000 }).default(3),
  /** How often a workload may restart within `fights.window` before its restarts slow down. */
  budget: wholeNumber({ min: 1, max: 100 }).default(10),
  duringRollout: z.enum(["restart", "wait"]).default("restart"),
  templates: z.array(section({ kind, path: text(checkDottedPath) })).default([]),
  references: z
    .array(
      section({
        kinds: z.array(text(STRING_CHECKS.kindPattern)),
        secrets: z.array(text(checkFieldPattern)).default([]),
        configMaps: z.array(text(checkFieldPattern)).default([]),
        namespace: dnsLabel.optional(),
        annotation: plainString.optional(),
        uidLabel: z.boolean().default(true),
        enabled: z.boolean().default(true),
      }),
    )
    .default([]),
});

const forgeKeys = {
  forge: z.enum(FORGES).optional(),
  api: text(checkForgeApi).optional(),
  repository: text(checkForgeRepository).optional(),
  tokenFile: plainString.optional(),
  tokenEnv: plainString.optional(),
  caFile: plainString.optional(),
};

const pullRequest = section({
  ...forgeKeys,
  /** Also proposes changes to RBAC and admission webhooks. */
  includeRights: z.boolean().default(false),
  labels: boundedList(text(checkForgeLabel), 10, "at most ten labels").default([]),
});

const reports = section({
  path: text(STRING_CHECKS.reportFolder).default(DEFAULTS.reportPath),
  branch: text(STRING_CHECKS.branchPattern).default(DEFAULTS.reportBranch),
  every: text(checkDuration("1s", "168h")).default(300_000),
  /** How long a reverted change stays in the pull request. */
  offer: text(checkDuration("1s", "576h")).default(168 * HOUR_MS),
  /** Additional field managers whose changes count as manual edits by people. */
  people: z.array(text(checkManagerPattern)).default([]),
  /** Whether every rollout is recorded on the report branch. */
  history: z.boolean().optional(),
  /** Whether drift reports show field values. */
  values: z.boolean().default(true),
  author: section({ name: text(checkPersonName), email: text(checkEmail) }).optional(),
  trailers: boundedList(text(checkTrailer), 20, "at most twenty trailers").default([]),
  signingKeyFile: plainString.optional(),
  pullRequest: pullRequest.optional(),
});

const promote = section({
  branch: text(checkBranch),
  after: text(checkDuration("0s", "168h")).default(0),
  pullRequest: z.boolean().default(false),
});

const stack = section({
  name: text(STRING_CHECKS.stackName),
  renamedFrom: z.array(text(STRING_CHECKS.stackName)).default([]),
  source,
  namespace: dnsLabel.default("default"),
  createNamespace: z.boolean().optional(),
  namespaceMetadata: namespaceMetadataConfig.optional(),
  helm: helm.prefault({}),
  kustomize: kustomizeConfig.optional(),
  commonMetadata: commonMetadataConfig.optional(),
  decryption: section({
    ageKeyFile: plainString.optional(),
    secretRef: secretRefConfig.optional(),
  }).optional(),
  substitute: substituteConfig.optional(),
  serviceAccount: serviceAccountConfig.optional(),
  allow: allowConfig.optional(),
  allowSkip: z.boolean().default(true),
  schedule: text(checkSchedule).default("*/1 * * * *"),
  mode: mode.default("enforce"),
  modes: z.array(section({ kind, mode })).default([]),
  apply: section({
    preflight: z.boolean().default(true),
    neverRecreate: z.array(recreateConfig).optional(),
    force: z.boolean().optional(),
    selfHeal: z.boolean().optional(),
    manual: z.boolean().optional(),
  }).prefault({}),
  gates: section({
    progressDeadline: text(checkDuration("1s", "168h")).default(600_000),
    unknownVersion,
    healthChecks: healthChecksConfig.optional(),
  }).prefault({}),
  dependsOn: z.array(text(STRING_CHECKS.stackName)).optional(),
  children: childrenConfig.optional(),
  applicationSet: section({ namespace: dnsLabel, spec: z.record(z.string(), z.json()) }).optional(),
  promote: promote.optional(),
  onFailure: onFailureConfig.optional(),
  windows: windowsConfig.optional(),
  associations: z.array(association).default([]),
  health: z.array(health).default([]),
  external: external.prefault({}),
  prune: prune.prefault({}),
  ownership: ownership.prefault({}),
  ignore: z.array(ignoreConfig).default([]),
  fights: fights.prefault({}),
  skipLabels: z.array(text(STRING_CHECKS.skipLabel)).default([]),
  secrets: secrets.prefault({}),
  reports: reports.prefault({}),
  previews: section({
    enabled: z.boolean().default(false),
    commitStatus: z.boolean().default(true),
    ...forgeKeys,
  }).optional(),
  notifications: z.array(receiverConfig).optional(),
});

/** The schema of the configuration file: every key, its validation and its default. */
export const configFileSchema = section({
  cluster,
  agent: agent.prefault({}),
  stacks: z.array(stack).refine((stacks) => stacks.length > 0, {
    message: "is empty",
    params: { expected: "at least one stack" },
  }),
});

export type ConfigFile = z.output<typeof configFileSchema>;

export type ConfigFileStack = ConfigFile["stacks"][number];
