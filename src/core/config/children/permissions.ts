import { isWithin } from "../../manifests/files/source-tree.ts";
import type { Problem } from "../../model/base/problem.ts";
import { defaultsOf, type StackConfig } from "../agent-config.ts";
import { listSecretUses } from "../secret-refs.ts";
import { hasSameRepositoryAndRef } from "../tools/repositories.ts";
import { wildcards } from "./folders.ts";
import { type ChildConfig, type DeclaredStack, sets } from "./inheritance.ts";

interface ChildRequest {
  readonly parent: StackConfig;
  readonly child: ChildConfig;
  readonly declared: DeclaredStack;
  readonly agentNamespace: string;
}

type Denial = Omit<Problem, "where">;

const CHECKS: readonly ((request: ChildRequest) => Denial | undefined)[] = [
  checkRepository,
  checkPath,
  checkServiceAccount,
  checkNamespaces,
  checkKinds,
  checkVariableSources,
  checkSecretRefs,
  checkIgnore,
  checkStorageNamespace,
  checkSelfHeal,
];

/** Reports each right that a declaration asks for but that its parent lacks or may not pass on. */
export function findPermissionErrors(request: ChildRequest): readonly Problem[] {
  const { where } = request.declared.declaration;
  return CHECKS.flatMap((check) => check(request) ?? []).map((each) => ({ where, ...each }));
}

/**
 * Another repository must be in `children.allow.repositories`. So must another ref of the parent's
 * repository, because that ref may not be reviewed as the parent's branch is.
 */
function checkRepository({ parent, child }: ChildRequest): Denial | undefined {
  // An artifact's host must be in `source.allowHosts`, like a chart's.
  if (child.parent.sharesCommit || child.source.artifact !== undefined) return undefined;
  if (hasSameRepositoryAndRef(child.source, defaultsOf(parent).source)) return undefined;
  const url = withoutGitSuffix(child.source.url);
  const isAllowed =
    !url.split(/[/:]/).includes("..") &&
    parent.children?.allow.repositories.some((each) => matchesUrl(each, url)) === true;
  if (isAllowed) return undefined;
  return {
    what: "spec.source names another repository or ref than the parent's",
    expected: "its URL in children.allow.repositories, in the agent's configuration",
  };
}

/** A `*` matches within one name of the host or path, and no character that could end the host. */
function matchesUrl(pattern: string, url: string): boolean {
  return new RegExp(`^${wildcards(withoutGitSuffix(pattern), String.raw`[\w.-]*`)}$`).test(url);
}

function withoutGitSuffix(url: string): string {
  return url.replace(/\/$/, "").replace(/\.git$/, "");
}

function checkPath({ child, declared }: ChildRequest): Denial | undefined {
  const { sharesCommit, isChartOnly, file } = child.parent;
  if (!sharesCommit || isChartOnly === true || child.parent.tool !== undefined) return undefined;
  if (!sets(declared, "source", "path")) {
    return { what: "spec.source.path is missing", expected: "the child's folder, or helm.chart" };
  }
  const isFolderChild = declared.declaration.where === child.source.path;
  if (isFolderChild || !isWithin(file, child.source.path)) return undefined;
  return {
    what: "spec.source.path contains the declaration itself",
    expected: "a folder that holds only the child's files",
  };
}

function checkServiceAccount({ parent, child }: ChildRequest): Denial | undefined {
  const [inherited, wanted] = [parent, child].map(
    ({ serviceAccount }) => serviceAccount && `${serviceAccount.namespace}/${serviceAccount.name}`,
  );
  if (wanted === undefined || wanted === inherited) return undefined;
  // A tenant must not become another tenant, so only a top-level stack, or a child without a service
  // account, may choose its children's accounts.
  const mayChoose = parent.parent === undefined || inherited === undefined;
  const isListed = parent.children?.allow.serviceAccounts.some((each) =>
    new RegExp(`^${wildcards(each, "[^/]*")}$`).test(wanted),
  );
  if (mayChoose && isListed === true) return undefined;
  return {
    what: `the service account ${wanted} is not allowed`,
    expected: mayChoose
      ? "its name in children.allow.serviceAccounts, in the agent's configuration"
      : `the parent's account, ${inherited}`,
  };
}

function checkNamespaces({ parent, child }: ChildRequest): Denial | undefined {
  const allowed = parent.allow?.namespaces ?? [];
  const added = child.allow?.namespaces.find((each) => !allowed.includes(each));
  if (allowed.length === 0 || added === undefined) return undefined;
  return {
    what: `spec.allow.namespaces adds ${added}`,
    expected: "only namespaces of the parent's allow.namespaces",
  };
}

/**
 * A child may not add to `allow.kinds`. That holds even if the parent has only `allow.namespaces`:
 * cluster-scoped kinds are then denied, and listing one would allow it.
 */
function checkKinds({ parent, child }: ChildRequest): Denial | undefined {
  const { namespaces = [], kinds = [] } = parent.allow ?? {};
  const added = child.allow?.kinds.find((each) => !kinds.includes(each));
  if (namespaces.length + kinds.length === 0 || added === undefined) return undefined;
  return {
    what: `spec.allow.kinds adds ${added}`,
    expected: "only kinds of the parent's allow.kinds",
  };
}

/**
 * Checks `substitute.from` and `helm.valuesFrom` against `allow`. `AccessPolicy` exempts these reads,
 * because an administrator normally lists them, but in a child any committer can.
 */
function checkVariableSources({
  child,
  declared,
  agentNamespace,
}: ChildRequest): Denial | undefined {
  const { namespaces = [], kinds = [] } = child.allow ?? {};
  const { substitute, helm } = declared.own;
  const refused = [
    ...(substitute?.from ?? []).map((each) => ({ ...each, key: "substitute.from" })),
    ...(helm.valuesFrom ?? []).map((each) => ({ ...each, key: "helm.valuesFrom" })),
  ].find(
    ({ kind, namespace = child.namespace }) =>
      namespace === agentNamespace ||
      (namespaces.length > 0 && !namespaces.includes(namespace)) ||
      (kinds.length > 0 && !kinds.includes(kind)),
  );
  return (
    refused && {
      what: `spec.${refused.key} may not read the ${refused.kind} ${refused.name}`,
      expected: "an object that the stack's allow permits, outside the agent's namespace",
    }
  );
}

function checkSelfHeal({ parent, declared }: ChildRequest): Denial | undefined {
  const isAllowed = parent.allowSkip || parent.apply.selfHeal === false;
  if (isAllowed || declared.own.apply.selfHeal !== false) return undefined;
  return {
    what: "spec.apply.selfHeal may not be false, because the parent has allowSkip: false",
    expected: "self-healing, or allowSkip: true in the agent's configuration",
  };
}

/**
 * Checks the Secrets that the declaration names against the parent's `allow`, because the parent reads
 * them.
 */
function checkSecretRefs({ parent, declared, agentNamespace }: ChildRequest): Denial | undefined {
  const { namespaces = [], kinds = [] } = parent.allow ?? {};
  const refused = listSecretUses(declared.own).find(
    ({ ref: { namespace } }) =>
      namespace === agentNamespace ||
      (namespaces.length > 0 && !namespaces.includes(namespace)) ||
      (kinds.length > 0 && !kinds.includes("Secret")),
  );
  return (
    refused && {
      what: `spec.${refused.key} may not read the Secret ${refused.ref.namespace}/${refused.ref.name}`,
      expected: "a Secret that the parent's allow permits, outside the agent's namespace",
    }
  );
}

function checkIgnore({ parent, declared }: ChildRequest): Denial | undefined {
  if (parent.allowSkip || declared.own.ignore.length === 0) return undefined;
  return {
    what: "spec.ignore is not allowed, because the parent has allowSkip: false",
    expected: "the rule in the parent's ignore, in the agent's configuration",
  };
}

/** Helm's release records in a namespace outside `allow` would reveal another tenant's objects. */
function checkStorageNamespace({ child }: ChildRequest): Denial | undefined {
  const { storageNamespace } = child.helm;
  const allowed = child.allow?.namespaces ?? [];
  if (storageNamespace === undefined || allowed.length === 0) return undefined;
  if (allowed.includes(storageNamespace)) return undefined;
  return {
    what: `spec.helm.storageNamespace may not be ${storageNamespace}`,
    expected: "a namespace of the stack's allow.namespaces",
  };
}
