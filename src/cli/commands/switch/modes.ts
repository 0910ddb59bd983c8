import { isMap, isScalar, isSeq, parseDocument, type Scalar } from "yaml";
import { readLive } from "../../../agent/runtime/reads.ts";
import type { AgentConfig } from "../../../core/config/agent-config.ts";
import {
  CONFIG_KEY,
  CONFIG_MAP_SUFFIX,
  installName,
} from "../../../core/config/install/manifests.ts";
import type { Problem } from "../../../core/model/base/problem.ts";
import { textAt } from "../../../core/model/object/json.ts";
import { refOf, resourceVersionOf } from "../../../core/model/object/live-object.ts";
import type { ClusterPort } from "../../../ports/cluster-port.ts";
import type { CommandContext } from "../../context/command-context.ts";

/** The user's configuration file, or the installed agent's. */
export interface ConfigCopy {
  readonly where: string;
  readonly text: string;
  /** @throws {ClusterError} */
  readonly write: (text: string) => Promise<readonly Problem[]>;
}

/** @throws {ClusterError} */
export async function readConfigCopies(
  path: string,
  config: AgentConfig,
  cluster: ClusterPort,
  context: CommandContext,
): Promise<readonly ConfigCopy[]> {
  const file = await context.readConfig(path);
  const copies: ConfigCopy[] = [];
  if (file.ok && file.value !== undefined) {
    copies.push({
      where: path,
      text: file.value,
      write: async (text) => context.createFile(path, text, true),
    });
  }
  const { namespace } = config.agent;
  const name = installName(config) + CONFIG_MAP_SUFFIX;
  const id = { group: "", kind: "ConfigMap", namespace, name };
  const live = await readLive(cluster, { id, apiVersion: "v1" });
  const text = textAt(live, "data", CONFIG_KEY);
  if (live === undefined || text === undefined) return copies;
  const [ref, version] = [refOf(live), resourceVersionOf(live)];
  async function writeInstalled(value: string): Promise<readonly Problem[]> {
    const patch = [
      { op: "replace", path: "/metadata/resourceVersion", value: version },
      { op: "replace", path: `/data/${CONFIG_KEY}`, value },
    ] as const;
    await cluster.patchMetadata({ ref, patch });
    return [];
  }
  return [...copies, { where: `ConfigMap ${namespace}/${name}`, text, write: writeInstalled }];
}

/** The `mode` of each stack that sets one, by stack name. */
export function findModes(text: string): ReadonlyMap<string, Scalar> {
  const stacks = parseDocument(text).get("stacks");
  return new Map(
    (isSeq(stacks) ? stacks.items : []).filter(isMap).flatMap((stack) => {
      const mode = stack.get("mode", true);
      return isScalar(mode) ? [[String(stack.get("name")), mode] as const] : [];
    }),
  );
}

/** Replaces only the values, so that comments and layout stay. */
export function withMode(text: string, names: readonly string[], mode: string): string {
  return [...findModes(text)]
    .filter(
      ([name, { value }]) => names.includes(name) && /^(?:enforce|observe)$/.test(String(value)),
    )
    .flatMap(([, { range }]) => (range ? [range] : []))
    .reduceRight((edited, [start, end]) => edited.slice(0, start) + mode + edited.slice(end), text);
}
