import { isPageOpen } from "../../../core/config/access/open-page.ts";
import {
  type AgentConfig,
  rootNameOf,
  type StackConfig,
} from "../../../core/config/agent-config.ts";
import { isRemoteUrl } from "../../../core/config/git/address.ts";

/** A safe default that the configuration has turned off. */
export interface OpenDefault {
  readonly stack?: string;
  readonly message: string;
  /** The configuration key that closes it. */
  readonly key: string;
  readonly advice: string;
}

const PUBLIC_PAGE: OpenDefault = {
  message: "the status page shows every stack to anyone who can reach it",
  key: "agent.auth",
  advice: "replace agent.publicPage with agent.auth",
};

const ALL_VALUES: OpenDefault = {
  message: "drift reports put values into Git that are not known to be harmless",
  key: "reports.values",
  advice: "remove reports.values",
};

const SHARED_KEYS: OpenDefault = {
  message: "a tenant can decrypt the SOPS files of other teams",
  key: "decryption.shareWithTenants",
  advice: "remove decryption.shareWithTenants",
};

/** What the user has opened for these stacks. A child's setting is listed under its top-level stack. */
export function findOpenDefaults(
  { agent, stacks: topLevel }: AgentConfig,
  stacks: readonly StackConfig[],
): readonly OpenDefault[] {
  const rootNames = new Set(stacks.map(rootNameOf));
  return [
    ...(agent.publicPage === true && isPageOpen(agent) ? [PUBLIC_PAGE] : []),
    ...topLevel
      .filter(({ name }) => rootNames.has(name))
      .flatMap(({ decryption, name, reports, source }) =>
        [
          ...(reports.values === true && isRemoteUrl(source.url) ? [ALL_VALUES] : []),
          ...(decryption?.shareWithTenants === true ? [SHARED_KEYS] : []),
        ].map((each) => ({ stack: name, ...each })),
      ),
  ];
}
