import { needsDefaultBranch } from "../../core/children/declarations/default-branch.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { entriesInFootprint, type Footprint } from "../../core/manifests/files/footprint.ts";
import { DIGEST_VERSION } from "../../core/manifests/inputs/render-digest.ts";
import type { HelmSettings } from "../../core/manifests/render/settings.ts";
import { SourceError } from "../../core/model/base/errors.ts";
import { STATE_VERSION } from "../../core/state/migration/state.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { findChildFolders } from "../source/render/declarations.ts";

/**
 * A digest of everything that a render reads, apart from the Helm revision and its `lookup`
 * responses. Equal digests mean equal renders. `undefined` if something cannot be read.
 *
 * It covers secret values and has no key, because it is needed before a key may be created. So it
 * belongs only in the Secret that holds those values, and never in any output.
 */
export async function digestRenderInputs(
  setup: StackSetup,
  commit: string,
  footprint: Footprint | undefined,
  inputs: { readonly helm: HelmSettings; readonly release?: unknown },
): Promise<string | undefined> {
  const { config, ports, renderers, version } = setup;
  // An invalid child does not run with the settings that its declaration asks for.
  if (config.parent?.invalid !== undefined) return undefined;
  const identifiers = new Set(renderers.flatMap(({ identifyTools }) => identifyTools ?? []));
  const tools = await Promise.all([...identifiers].map(async (identify) => identify()));
  if (tools.includes(undefined)) return undefined;
  const { versionSuffix, chart } = inputs.helm;
  const usesCommit =
    versionSuffix === "commit" || (versionSuffix !== undefined && chart === undefined);
  try {
    const files = await describeFiles(setup, commit, usesCommit ? undefined : footprint);
    const branch = needsDefaultBranch(config) && (await ports.source.findDefaultBranch?.());
    const settings = [settingsOf(config), { ...inputs, release: undefined }];
    return ports.digest(
      JSON.stringify([version, STATE_VERSION, DIGEST_VERSION, tools, branch, settings], sorted) +
        files,
    );
  } catch (error) {
    if (!(error instanceof SourceError)) throw error;
    return undefined;
  }
}

async function describeFiles(
  { config, ports: { source } }: StackSetup,
  commit: string,
  footprint: Footprint | undefined,
): Promise<string> {
  if (footprint === undefined) return commit;
  const folders = await findChildFolders(commit, { ...config, source, path: config.source.path });
  const tree = footprint.length === 0 ? [] : await source.readRepositoryTree(commit);
  const entries = entriesInFootprint(footprint, tree).map(
    ({ path, kind, oid }) => `${path}\0${kind}\0${oid}`,
  );
  return `${JSON.stringify(folders)}\0${entries.join("\0")}`;
}

/** A setting counts unless it is known not to affect a render, so that a new one is safe. */
function settingsOf({ parent, ...config }: StackConfig): object {
  const { argocd, isChartOnly, isRemoved, secrets, tool } = parent ?? {};
  return {
    ...config,
    parent: parent && {
      argocd,
      isChartOnly,
      isRemoved,
      secrets,
      tool: tool && [tool.id, tool.sourceOrder],
    },
    dependsOn: undefined,
    history: undefined,
    notifications: undefined,
    schedule: undefined,
    windows: undefined,
  };
}

/** Sorts keys, because inputs that were read from a Secret have them in another order. */
function sorted(_: string, value: unknown): unknown {
  if (value instanceof Map || value instanceof Set) return [...value];
  if (typeof value !== "object" || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).toSorted(([a], [b]) => (a < b ? -1 : 1)));
}
