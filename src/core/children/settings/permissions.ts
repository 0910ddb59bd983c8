import { VERIFY_FIELDS } from "../../compat/flux/verification.ts";
import {
  hasSameRepositoryAndRef,
  isListedRepository,
  isSameRepository,
} from "../../compat/repositories.ts";
import { targetNamespaceOf } from "../../compat/tool.ts";
import { isInAllow, type StackConfig, toolChildDefaultsOf } from "../../config/agent-config.ts";
import { endpointOfCheck } from "../../config/analysis.ts";
import { checkEnvironment } from "../../config/environments/rights.ts";
import { isOnForge } from "../../config/environments/settings.ts";
import { ANALYSIS_CHECKS_MAX } from "../../config/schema/analysis.ts";
import { listSecretUses } from "../../config/secret-refs.ts";
import { STRING_CHECKS } from "../../config/values/text.ts";
import { isWithin } from "../../manifests/files/source-tree.ts";
import { globToRegexSource } from "../../model/base/glob.ts";
import { inConfiguration, type Problem } from "../../model/base/problem.ts";
import { textAt } from "../../model/object/json.ts";
import type { Declaration } from "../declarations/declarations.ts";
import { type ChildConfig, type ParsedDeclaration, setsKey } from "./inheritance.ts";

interface ChildRequest {
  readonly parent: StackConfig;
  readonly child: ChildConfig;
  readonly declared: ParsedDeclaration;
  readonly agentNamespace: string;
}

type Denial = Omit<Problem, "where">;

const CHECKS: readonly ((request: ChildRequest) => Denial | undefined)[] = [
  ({ parent, child, declared }) => checkEnvironment(parent, child, declared.own),
  checkRepository,
  checkPath,
  checkServiceAccount,
  checkNamespaces,
  checkKinds,
  checkInputSources,
  checkSecretRefs,
  checkVerification,
  checkIgnore,
  checkStorageNamespace,
  checkSelfHeal,
  checkOwnAnalysis,
  checkAnalysisList,
];

/** Reports the rights that a declaration asks for and its parent cannot grant. */
export function findPermissionErrors(request: ChildRequest): readonly Problem[] {
  const { where } = request.declared.declaration;
  return CHECKS.flatMap((check) => check(request) ?? []).map((each) => ({ where, ...each }));
}

/** The namespace that an invalid declaration asks for, if it can be read and `allow` has it. */
export function findAllowedNamespace(
  { object, spec }: Declaration,
  { allow }: Pick<StackConfig, "allow">,
): string | undefined {
  // An object of Flux or Argo CD that cannot be converted has an empty `spec`.
  const namespace = textAt(spec, "namespace") ?? (object && targetNamespaceOf(object)) ?? "";
  const { namespaces = [] } = allow ?? {};
  const isAllowed = namespaces.length === 0 || namespaces.includes(namespace);
  return isAllowed && STRING_CHECKS.dnsLabel(namespace).ok ? namespace : undefined;
}

/**
 * A source that is not inherited must be in `children.allow.repositories`. That includes another
 * ref of the parent's repository, whose commits might get less review.
 */
function checkRepository({ parent, child }: ChildRequest): Denial | undefined {
  // An artifact's host must be in `source.allowHosts`, like a chart's.
  if (child.parent.sharesCommit || child.source.artifact !== undefined) return undefined;
  if (hasSameRepositoryAndRef(child.source, toolChildDefaultsOf(parent).source)) return undefined;
  const { url, revision, defaultBranch } = child.source;
  if (isOnForge(child, url, child.parent.environment?.repository)) return undefined;
  if (isListedRepository(url, parent.children?.allow.repositories ?? [])) return undefined;
  const hasSameRepository = isSameRepository(url, toolChildDefaultsOf(parent).source.url);
  const headSuffix =
    revision === "HEAD" && defaultBranch !== undefined ? `: HEAD is branch ${defaultBranch}` : "";
  return {
    what: `spec.source names another repository or ref than the parent's${headSuffix}`,
    ...inConfiguration(
      hasSameRepository
        ? "its URL in children.allow.repositories"
        : `${url} in children.allow.repositories, or in children.aliases if it is the parent's repository`,
    ),
  };
}

function checkPath({ child, declared }: ChildRequest): Denial | undefined {
  const { sharesCommit, isChartOnly, file } = child.parent;
  if (!sharesCommit || isChartOnly === true || child.parent.tool !== undefined) return undefined;
  if (!setsKey(declared, "source", "path")) {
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
  const [parentAccount, childAccount] = [parent, child].map(
    ({ serviceAccount }) => serviceAccount && `${serviceAccount.namespace}/${serviceAccount.name}`,
  );
  if (childAccount === undefined || childAccount === parentAccount) return undefined;
  const { serviceAccounts = [], delegates = [] } = parent.children?.allow ?? {};
  // A tenant must not become another tenant, so only a top-level stack, a delegate, or a child
  // without a service account may choose its children's accounts.
  const mayChoose =
    parent.parent === undefined ||
    parentAccount === undefined ||
    isListedAccount(parentAccount, delegates);
  if (mayChoose && isListedAccount(childAccount, serviceAccounts)) return undefined;
  return {
    what: `the service account ${childAccount} is not allowed`,
    ...inConfiguration(
      mayChoose
        ? "its name in children.allow.serviceAccounts"
        : `the parent's account, ${parentAccount}, or that account in children.allow.delegates`,
    ),
  };
}

function isListedAccount(account: string, patterns: readonly string[]): boolean {
  return patterns.some((each) => new RegExp(`^${globToRegexSource(each, "[^/]")}$`).test(account));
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
 * A child of a restricted parent may not add to `allow.kinds`, even if the parent sets only
 * `allow.namespaces`: that denies cluster-scoped kinds, and listing one would allow it.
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
 * Checks `substitute.from` and `helm.valuesFrom` against `allow`. `AccessPolicy` does not limit
 * these reads at run time, because in a top-level stack an administrator chooses them. In a child
 * any committer can choose them, so they are checked here.
 */
function checkInputSources({ child, declared, agentNamespace }: ChildRequest): Denial | undefined {
  const { substitute, helm, resourceSet } = declared.own;
  const deniedRef = [
    ...(substitute?.from ?? []).map((each) => ({ ...each, key: "substitute.from" })),
    ...(helm.valuesFrom ?? []).map((each) => ({ ...each, key: "helm.valuesFrom" })),
    ...(resourceSet?.copyFrom ?? []).map((each) => ({ ...each, key: "resourceSet.copyFrom" })),
  ].find(
    ({ kind, namespace = child.namespace }) =>
      namespace === agentNamespace || !isInAllow(child.allow, kind, namespace),
  );
  return (
    deniedRef && {
      what: `spec.${deniedRef.key} may not read the ${deniedRef.kind} ${deniedRef.name}`,
      expected: "an object that the stack's allow permits, outside the agent's namespace",
    }
  );
}

/**
 * A parent with `allowSkip: false` forbids exemptions from reverts, and `selfHeal: false` is one.
 */
function checkSelfHeal({ parent, declared }: ChildRequest): Denial | undefined {
  const mayDisable = parent.allowSkip || parent.apply.selfHeal === false;
  if (mayDisable || declared.own.apply.selfHeal !== false) return undefined;
  return {
    what: "spec.apply.selfHeal may not be false, because the parent has allowSkip: false",
    ...inConfiguration("self-healing, or allowSkip: true"),
  };
}

/**
 * Checks the Secrets that the declaration names against the parent's `allow`, because they are read
 * with the parent's service account.
 */
function checkSecretRefs({ parent, declared, agentNamespace }: ChildRequest): Denial | undefined {
  const deniedRef = listSecretUses(declared.own).find(
    ({ ref: { namespace } }) =>
      namespace === agentNamespace || !isInAllow(parent.allow, "Secret", namespace),
  );
  return (
    deniedRef && {
      what: `spec.${deniedRef.key} may not read the Secret ${deniedRef.ref.namespace}/${deniedRef.ref.name}`,
      expected: "a Secret that the parent's allow permits, outside the agent's namespace",
    }
  );
}

/** A query can read the metrics of other teams, so checks from Git need the administrator's consent. */
function checkOwnAnalysis({ parent, child, declared }: ChildRequest): Denial | undefined {
  const { analysis = [] } = declared.own.gates;
  if (analysis.length > 0 && parent.children?.allow.analysis !== true) {
    return {
      what: "spec.gates.analysis is not allowed",
      ...inConfiguration("the checks in children.gates, or children.allow.analysis: true"),
    };
  }
  const allowedHeaders = new Set(
    parent.children?.allow.checkHeaders?.map((each) => each.toLowerCase()),
  );
  const deniedHeader = analysis
    .flatMap((check) => endpointOfCheck(check).headers ?? [])
    .find(({ name }) => !allowedHeaders.has(name.toLowerCase()));
  if (deniedHeader !== undefined) {
    return {
      what: `spec.gates.analysis may not set the header ${deniedHeader.name}`,
      ...inConfiguration(
        "the check in children.gates, or the header in children.allow.checkHeaders",
      ),
    };
  }
  const deniedRef = analysis
    .flatMap((check) => endpointOfCheck(check).secretRef ?? [])
    .find(({ namespace }) => !isInAllow(child.allow, "Secret", namespace));
  return (
    deniedRef && {
      what: `spec.gates.analysis may not read the Secret ${deniedRef.namespace}/${deniedRef.name}`,
      expected: "a Secret that the stack's allow permits",
    }
  );
}

/** Checks the declared checks together with those of `children.gates`. */
function checkAnalysisList({ child }: ChildRequest): Denial | undefined {
  const names = (child.gates.analysis ?? []).map(({ name }) => name);
  const repeated = names.find((name, index) => names.indexOf(name) < index);
  if (repeated !== undefined) {
    return {
      what: `spec.gates.analysis cannot replace the check ${repeated} of children.gates`,
      expected: "another name",
    };
  }
  if (names.length <= ANALYSIS_CHECKS_MAX) return undefined;
  return {
    what: `the stack has ${names.length} checks, with those of children.gates`,
    expected: `at most ${ANALYSIS_CHECKS_MAX}`,
  };
}

/** Only the administrator may name files of the agent, and which Sigstore instance it trusts. */
function checkVerification({ child, declared }: ChildRequest): Denial | undefined {
  const { source, helm } = declared.own;
  const checks = [source.artifact?.verify, helm.chart?.verify];
  if (checks.some((each) => each?.keysFile !== undefined)) {
    return { what: "a child stack cannot set verify.keysFile", expected: "verify.secretRef" };
  }
  const needsRoot = checks.some((each) => each?.identities && each.secretRef === undefined);
  if (!needsRoot || child.remotes.trustedRootFile !== undefined) return undefined;
  // Only a chart from an OCIRepository gets the digest as its suffix.
  const kind = helm.chart && helm.versionSuffix !== "digest" ? "HelmRelease" : "OCIRepository";
  const skip =
    child.parent.tool && `, or ${VERIFY_FIELDS[kind]} in children.accept to skip the check`;
  return {
    what: "a signature cannot be verified by identity without a trusted root",
    expected: `source.trustedRootFile in the agent's configuration${skip ?? ""}`,
    needsConfiguration: true,
  };
}

function checkIgnore({ parent, declared }: ChildRequest): Denial | undefined {
  if (parent.allowSkip || declared.own.ignore.length === 0) return undefined;
  return {
    what: "spec.ignore is not allowed, because the parent has allowSkip: false",
    ...inConfiguration("the rule in the parent's ignore"),
  };
}

/**
 * Reading Helm's release records from a namespace outside `allow` would reveal another tenant's
 * objects.
 */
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
