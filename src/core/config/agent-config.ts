import type { Mode } from "../base/mode.ts";
import type {
  AutoscalerEntry,
  EndpointEntry,
  RecreateEntry,
} from "../catalogue/schema/integration.ts";
import type { ReceiverConfig } from "../documents/notification.ts";
import type { FightRules } from "../drift/fights/fight.ts";
import type { Association } from "../graph/associations/catalogue.ts";
import type { VersionPath } from "../graph/declared-version.ts";
import type { Conventions } from "../manifest/files/conventions.ts";
import type { AllowRule } from "../ownership/rules/allow-rules.ts";
import { compilePattern } from "../ownership/rules/field-managers.ts";
import type { IgnoreRule } from "../released/released-path.ts";
import type {
  DecryptionSettings,
  HelmSettings,
  RemoteHost,
  RemoteSettings,
} from "../render/settings.ts";
import type { RestartSettings } from "../restart/rules.ts";
import type { HealthRule } from "../rollout/health-rule.ts";
import type { SourceRef } from "../source/ref.ts";

/** The normalised configuration. Times are milliseconds; paths are as written, relative to the file. */
export interface AgentConfig {
  readonly cluster: ClusterConfig;
  readonly agent: {
    /** Field manager and value of `watched-by`. */
    readonly name: string;
    readonly renamedFrom: readonly string[];
    readonly namespace: string;
    readonly workDir: string;
    readonly page: Listen;
    readonly probes: Listen;
    readonly hooks?: HooksConfig | undefined;
    /** Requests to the cluster at the same time. */
    readonly concurrency: number;
  };
  readonly stacks: readonly StackConfig[];
}

export interface Listen {
  readonly host: string;
  readonly port: number;
}

/** Where forges say that something happened. */
export interface HooksConfig {
  readonly listen: Listen;
  /** One of the two is there. */
  readonly secretFile?: string | undefined;
  readonly secretEnv?: string | undefined;
}

export type ExternalHost = RemoteHost;

export interface ClusterConfig {
  readonly name: string;
  readonly connect: "embedded" | "in-cluster" | "kubeconfig";
  readonly kubeconfig?: string | undefined;
  readonly context?: string | undefined;
  readonly embedded: {
    /** A loopback address; port 0 lets the system choose. */
    readonly listen: Listen;
    /** From the start of a pod to its being ready. */
    readonly podStartMs: number;
  };
}

export interface PromoteConfig {
  readonly branch: string;
  readonly afterMs: number;
  /** The branch of the pull request. Without one, `branch` is pushed to directly. */
  readonly head: string | undefined;
}

export interface StackConfig {
  readonly name: string;
  /** Earlier names: what belongs to them moves to this one. */
  readonly renamedFrom: readonly string[];
  readonly source: SourceConfig;
  /** Absent: variable expressions are ordinary text. */
  readonly substitute?: SubstituteConfig | undefined;
  readonly dependsOn?: readonly string[] | undefined;
  readonly promote?: PromoteConfig | undefined;
  readonly helm: HelmSettings;
  /** `undefined`: nothing is decrypted. */
  readonly decryption?: DecryptionSettings | undefined;
  /** `source.allowHosts` and `source.credentials`. */
  readonly remotes: RemoteSettings;
  /** For namespaced objects that name none. */
  readonly namespace: string;
  /** node-cron expression: look at least this often. */
  readonly schedule: string;
  /** Impersonated in every request for the stack's objects. */
  readonly serviceAccount?: { readonly namespace: string; readonly name: string } | undefined;
  /** An empty list allows everything. */
  readonly allow?:
    | { readonly namespaces: readonly string[]; readonly kinds: readonly string[] }
    | undefined;
  readonly mode: Mode;
  /** Of single kinds (`Deployment.apps`), each there once. */
  readonly modes: readonly { readonly kind: string; readonly mode: Mode }[];
  /** Whether a label on a live object keeps us from writing it. */
  readonly allowSkip: boolean;
  /** Labels that mean the same as `lockstep.dev/skip-reconciliation`. */
  readonly skipLabels: readonly string[];
  readonly apply: {
    readonly preflight: boolean;
    readonly neverRecreate?: readonly RecreateEntry[] | undefined;
  };
  readonly gates: {
    readonly progressDeadlineMs: number;
    readonly unknownVersion: "hold" | "allow";
  };
  readonly associations: readonly Association[];
  readonly health: readonly WrittenHealth[];
  readonly external: {
    /** Hosts outside the cluster that may be asked for a version. */
    readonly allow: readonly ExternalHost[];
    /** Between two questions to the same one. */
    readonly pollMs: number;
    readonly endpoints?: readonly EndpointEntry[] | undefined;
  };
  readonly prune: {
    readonly isEnabled: boolean;
    readonly objectsMax: number;
    readonly percentMax: number;
    /** Kinds that are protected otherwise. */
    readonly kinds: readonly string[];
  };
  readonly ownership: {
    readonly allow: readonly WrittenAllowRule[];
    /** Paths that are otherwise never touched. */
    readonly revert: readonly string[];
    readonly isStrict?: boolean;
    readonly autoscalers?: readonly AutoscalerEntry[] | undefined;
  };
  readonly ignore: readonly WrittenIgnoreRule[];
  readonly fights: FightRules;
  /** The forge whose pull requests are previewed; `undefined` if previews are off. */
  readonly previews?: PullRequestConfig | undefined;
  readonly notifications?: readonly ReceiverConfig[] | undefined;
  readonly secrets: RestartSettings;
  readonly reports: {
    readonly path: string;
    /** With `{cluster}` and `{stack}` already filled in. */
    readonly branch: string;
    readonly everyMs: number;
    /** How long a drift of a person that was reverted is still offered in the pull request. */
    readonly offerMs: number;
    /** More field managers behind whom a person is assumed; patterns as in an allow rule. */
    readonly people: readonly string[];
    /** Whether reports and pull requests show the values of fields. */
    readonly values: boolean;
    /** Who commits; `undefined`: the agent, under a name made of its own and the cluster's. */
    readonly author: { readonly name: string; readonly email: string } | undefined;
    /** Lines `Token: value` at the end of each commit's message. */
    readonly trailers: readonly string[];
    /** A private key that signs the commits. */
    readonly signingKeyFile: string | undefined;
    readonly pullRequest: PullRequestConfig | undefined;
  };
}

/** Where and how the stack's pull request is opened. */
export interface PullRequestConfig {
  readonly forge: "gitea" | "github" | "gitlab";
  /** Base of the API, without a slash at its end. */
  readonly api: string;
  /** `owner/name`; at GitLab with groups before it. */
  readonly repository: string;
  /** Named by the cluster and the stack; nobody else's. */
  readonly branch: string;
  /** One of the three is there. */
  readonly githubApp?: GitHubAppConfig | undefined;
  readonly tokenFile: string | undefined;
  readonly tokenEnv: string | undefined;
  readonly caFile: string | undefined;
  readonly labels: readonly string[];
  /** RBAC and admission webhooks are offered, too. */
  readonly includeRights: boolean;
}

/** `source.githubApp`, with the repository on which the app is installed. */
export interface GitHubAppConfig extends Pick<PullRequestConfig, "api" | "repository" | "caFile"> {
  readonly appId: number;
  readonly privateKeyFile: string;
}

/** An entry of `health`; each kind is there once. */
export interface WrittenHealth extends HealthRule {
  /** `Kind.group` */
  readonly kind: string;
  readonly version: VersionPath | undefined;
}

/** A rule of `ownership.allow`; `manager` is an exact name, `prefix*` or `/regex/` (checked to compile). */
interface WrittenAllowRule extends Omit<AllowRule, "manager" | "integration"> {
  readonly manager: string;
}

/** A rule of `ignore`; `manager` as in an allow rule. */
export interface WrittenIgnoreRule extends Pick<IgnoreRule, "kinds" | "names" | "path"> {
  readonly manager?: string | undefined;
  /** RFC 3339. */
  readonly until?: string | undefined;
}

export interface SourceConfig extends SourceRef {
  /** An HTTPS or SSH URL, or a folder (bare or not) relative to the config file. */
  readonly url: string;
  readonly githubApp?: GitHubAppConfig | undefined;
  /** The tool whose rules for excluding files apply. */
  readonly conventions?: Conventions | undefined;
  /** The repository may lag behind the commit that the cluster records. */
  readonly mirror?: boolean | undefined;
  readonly sshKeyFile?: string | undefined;
  readonly knownHostsFile?: string | undefined;
  /** When set, only commits signed by a key in this file are read. */
  readonly verify?: { readonly keysFile: string } | undefined;
  /** `.` or a folder in the repository, without slashes at its ends. */
  readonly path: string;
  readonly username?: string | undefined;
  readonly tokenFile?: string | undefined;
  readonly tokenEnv?: string | undefined;
  readonly caFile?: string | undefined;
}

/** `stacks[].substitute` */
interface SubstituteConfig {
  readonly vars: Readonly<Record<string, string>>;
  readonly from: readonly {
    readonly kind: "ConfigMap" | "Secret";
    readonly name: string;
    readonly namespace?: string | undefined;
    readonly optional: boolean;
  }[];
}

/** A rule of `ownership.allow` in the form in which it is asked. The config has checked that its pattern compiles. */
export function compileAllowRule(written: WrittenAllowRule): AllowRule {
  return { ...written, manager: compilePattern(written.manager) };
}
