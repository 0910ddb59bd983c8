import type { AgentConfig, StackConfig } from "../../../core/config/agent-config.ts";
import { rootNameOf } from "../../../core/config/children/tree.ts";
import { isRemoteUrl } from "../../../core/config/git/address.ts";
import { isLoopback } from "../../../core/config/values/network.ts";
import { listText } from "../../../core/model/base/text.ts";

/** A default that trusts more people than it has to. */
export interface OpenDefault {
  readonly stack?: string;
  readonly message: string;
  /** The configuration key that closes it. */
  readonly key: string;
  readonly advice: string;
}

/** The most stacks or clusters that a message names. */
const NAMES_MAX = 3;

/** The open defaults that apply to these stacks. Those of children are listed under their top-level stack. */
export function findOpenDefaults(
  { agent, stacks: topLevel }: AgentConfig,
  stacks: readonly StackConfig[],
): readonly OpenDefault[] {
  const page = {
    message: "the status page shows every stack to anyone who can reach it",
    key: "agent.auth",
    advice: "set agent.auth",
  };
  return [
    ...(agent.auth || isLoopback(agent.page.host) ? [] : [page]),
    ...topLevel.flatMap((root) => {
      const family = stacks.filter((each) => rootNameOf(each) === root.name);
      const found = family.length === 0 ? [] : [...ofFamily(family), ...ofTopLevelStack(root)];
      return found.map((each) => ({ stack: root.name, ...each }));
    }),
  ];
}

function ofFamily(family: readonly StackConfig[]): readonly OpenDefault[] {
  function namesOf(applies: (stack: StackConfig) => boolean): string {
    return nameSome(family.filter(applies));
  }
  const withAgentRights = namesOf(({ serviceAccount }) => serviceAccount === undefined);
  const withParentKey = namesOf(
    ({ decryption, tenant }) => tenant !== undefined && decryption?.shareWithTenants === true,
  );
  const unlimited = namesOf(
    ({ allow, parent, serviceAccount }) =>
      parent?.tool?.id.kind === "Application" &&
      serviceAccount === undefined &&
      (allow?.projects ?? []).length + (allow?.namespaces ?? []).length === 0,
  );
  return [
    withAgentRights !== "" && {
      message: `whoever can commit to ${withAgentRights} has the agent's rights`,
      key: "serviceAccount",
      advice: "set serviceAccount",
    },
    withParentKey !== "" && {
      message: `whoever can commit to ${withParentKey} can use the parent's SOPS keys`,
      key: "decryption.shareWithTenants",
      advice: "remove decryption.shareWithTenants",
    },
    unlimited !== "" && {
      message: `the Argo CD project of ${unlimited} permits every namespace and kind`,
      key: "cluster.argocd.projects",
      advice: "limit the AppProject, or replace it in cluster.argocd.projects",
    },
  ].filter((each) => each !== false);
}

function ofTopLevelStack({ promote, reports, source }: StackConfig): readonly OpenDefault[] {
  const unsigned = nameSome(promote?.clusters.filter(({ keysFile }) => !keysFile) ?? []);
  return [
    reports.values === true &&
      isRemoteUrl(source.url) && {
        message: "drift reports put values from the cluster into Git",
        key: "reports.values",
        advice: "set reports.values: false",
      },
    promote !== undefined &&
      promote.head === undefined && {
        message: `whoever can read this stack's Git credentials can push to ${promote.branch}`,
        key: "promote.pullRequest",
        advice: "set promote.pullRequest: true, and require a review on that branch",
      },
    unsigned !== "" && {
      message: `whoever can push to the report branches of ${unsigned} can open the wave`,
      key: "promote.clusters[].keysFile",
      advice: "set keysFile in promote.clusters",
    },
  ].filter((each) => each !== false);
}

function nameSome(named: readonly { readonly name: string }[]): string {
  return listText(
    named.map(({ name }) => name),
    NAMES_MAX,
  );
}
