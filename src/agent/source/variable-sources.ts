import type { StackConfig } from "../../core/config/agent-config.ts";
import { VARIABLE_NAME } from "../../core/manifests/inputs/variables/expansion.ts";
import type { Variables } from "../../core/manifests/inputs/variables/substitution.ts";
import type { Parsed, Problem } from "../../core/model/base/problem.ts";
import { type JsonObject, objectAt, textAt } from "../../core/model/object/json.ts";
import { type ObjectRef, objectKey } from "../../core/model/object/object-id.ts";
import type { ClusterPort, ResourceWatch } from "../../ports/cluster-port.ts";
import { namedSelection } from "../runtime/selections.ts";

type Settings = Pick<StackConfig, "namespace" | "substitute" | "serviceAccount">;

/** The variables that are known without a cluster. */
export function configuredVariables({ substitute }: Settings): Variables | undefined {
  if (substitute === undefined) return undefined;
  return {
    ...withoutLineBreaks(substitute.vars),
    secretNames: [],
    isIncomplete: substitute.from.length > 0,
  };
}

/** Reads the variables of a stack, and reads them again only after a watch showed a change. */
export class VariableSources {
  readonly #config: Settings;
  readonly #cluster: ClusterPort;
  readonly #onChange: (() => void) | undefined;
  readonly #sources: readonly (ObjectRef & { readonly isOptional: boolean })[];
  #watches: readonly ResourceWatch[] | undefined;
  #cached: { readonly versions: string; readonly variables: Parsed<Variables> } | undefined;

  /** @param onChange If omitted, nothing is watched, and every `read` sends requests. */
  constructor(config: Settings, cluster: ClusterPort, onChange?: () => void) {
    this.#config = config;
    this.#cluster = cluster;
    this.#onChange = onChange;
    this.#sources = (config.substitute?.from ?? []).map(({ kind, name, namespace, optional }) => ({
      id: { group: "", kind, name, namespace: namespace ?? config.namespace },
      apiVersion: "v1",
      isOptional: optional,
    }));
  }

  /** Returns the variables, or `undefined` when substitution is off. @throws {ClusterError} */
  async read(): Promise<Parsed<Variables | undefined>> {
    if (this.#config.substitute === undefined) return { ok: true, value: undefined };
    const onChange = this.#onChange;
    if (onChange === undefined) return this.#readNow();
    this.#watches ??= this.#sources.map((ref) =>
      this.#cluster.watch(namedSelection(ref), onChange),
    );
    const states = this.#watches.map((watch) => watch.state());
    const versions = states.map(({ version }) => version).join();
    const isWatched = states.every(({ kind }) => kind === "synced");
    if (!isWatched || this.#cached?.versions !== versions || !this.#cached.variables.ok) {
      this.#cached = { versions, variables: await this.#readNow() };
    }
    return this.#cached.variables;
  }

  close(): void {
    for (const watch of this.#watches ?? []) watch.stop();
  }

  async #readNow(): Promise<Parsed<Variables>> {
    const variablesByName = new Map<
      string,
      { readonly value: string; readonly isSecret: boolean }
    >();
    const problems: Problem[] = [];
    for (const source of this.#sources) {
      const observation = await this.#cluster.read(source);
      const where = objectKey(source.id);
      if (observation.kind === "present") {
        const isSecret = source.id.kind === "Secret";
        for (const [name, value] of dataOf(observation.object, isSecret)) {
          variablesByName.set(name, { value, isSecret });
        }
      } else if (observation.kind === "unreadable") {
        const what = `this source of variables cannot be read: ${observation.reason}`;
        const expected = `permission to get, list and watch it; run ${this.#config.serviceAccount === undefined ? "lockstep install and apply its output" : "lockstep check and grant what it lists"}`;
        problems.push({ where, what, expected });
      } else if (!source.isOptional) {
        const expected = "the object in the cluster, or optional: true in substitute.from";
        problems.push({ where, what: "this source of variables does not exist", expected });
      }
    }
    if (problems.length > 0) return { ok: false, problems };
    for (const [name, value] of Object.entries(this.#config.substitute?.vars ?? {})) {
      variablesByName.set(name, { value, isSecret: false });
    }
    const values = Object.fromEntries(
      [...variablesByName].map(([name, { value }]) => [name, value]),
    );
    const secretNames = [...variablesByName].flatMap(([name, { isSecret }]) =>
      isSecret ? [name] : [],
    );
    return { ok: true, value: { ...withoutLineBreaks(values), secretNames } };
  }
}

function dataOf(object: JsonObject, isSecret: boolean): readonly (readonly [string, string])[] {
  return Object.keys(objectAt(object, "data") ?? {})
    .filter((name) => VARIABLE_NAME.test(name))
    .map((name) => [
      name,
      Buffer.from(textAt(object, "data", name) ?? "", isSecret ? "base64" : "utf8").toString(),
    ]);
}

/**
 * Removes line breaks from the values, as Flux does, so that a value from a file has no trailing
 * newline.
 */
function withoutLineBreaks(
  values: Variables["values"],
): Pick<Variables, "values" | "multilineNames"> {
  const entries = Object.entries(values);
  const multilineNames = entries.flatMap(([name, value]) =>
    value.trim().includes("\n") ? [name] : [],
  );
  return {
    values: Object.fromEntries(entries.map(([name, value]) => [name, value.replaceAll("\n", "")])),
    ...(multilineNames.length > 0 && { multilineNames }),
  };
}
