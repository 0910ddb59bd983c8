import { dequal } from "dequal";
import { hasTrait } from "../../core/catalogue/profiles/traits.ts";
import type { Declarations } from "../../core/children/declarations/declarations.ts";
import { listChangedChildren } from "../../core/children/declarations/newest-declarations.ts";
import { holdsDeclarations } from "../../core/children/settings/holds.ts";
import type { ToolObject } from "../../core/compat/tool.ts";
import type { Warning } from "../../core/manifests/manifest.ts";
import { ClusterError, tolerate } from "../../core/model/base/errors.ts";
import { listText } from "../../core/model/base/text.ts";
import { type JsonObject, objectAt, textAt } from "../../core/model/object/json.ts";
import { idOf } from "../../core/model/object/live-object.ts";
import { objectKey } from "../../core/model/object/object-id.ts";
import { isStoredAs } from "../../core/plan/desired/live-match.ts";
import {
  parseHeldDeclarations,
  type StoredDeclarations,
} from "../../core/state/records/held-declarations.ts";
import type { Target } from "../../core/target/target.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { InheritingStateStore } from "../state/inheriting-store.ts";
import type { LoadedRevision } from "./revision.ts";
import type { RevisionLoader } from "./revision-loader.ts";

const NAMES_SHOWN_MAX = 5;

/** No child counts as removed, so each keeps its last valid declaration. */
const UNREADABLE: Declarations = { children: [], isComplete: false };

interface Deps {
  readonly state: Pick<InheritingStateStore, "allowsWrites" | "current" | "read" | "write">;
  readonly loader: Pick<RevisionLoader, "findLastGood" | "readDeclarations">;
}

/**
 * Keeps the declarations that a manual Application, or a suspended object of Flux or Argo CD, last applied. Its
 * children follow Git under those. Async methods throw `ClusterError`.
 */
export class HeldDeclarations {
  readonly #setup: StackSetup;
  readonly #deps: Deps;
  #held: { readonly at: StoredDeclarations; readonly declarations: Declarations } | undefined;
  #changes: readonly string[] = [];

  constructor(setup: StackSetup, deps: Deps) {
    this.#setup = setup;
    this.#deps = deps;
  }

  /** What the children get. `undefined` if nothing is held. */
  get declarations(): Declarations | undefined {
    return this.#held?.declarations;
  }

  /** The names of the children and other objects of the tool that the newest revision would change. */
  get changes(): readonly string[] {
    return this.#changes;
  }

  get warnings(): readonly Warning[] {
    const what = `the new declarations of ${listText(this.#changes, NAMES_SHOWN_MAX)} wait until this stack is synced`;
    return this.#changes.length === 0 ? [] : [{ where: "children", what }];
  }

  /** Call it after each activation, before the children get its declarations. */
  async update(target: Target<LoadedRevision>): Promise<void> {
    const { state } = this.#deps;
    const holds = holdsDeclarations(this.#setup.config);
    if (!holds && state.current?.content.heldDeclarations === undefined) return;
    const { heldDeclarations: text } = (await state.read()).content;
    const stored = parseHeldDeclarations(text);
    const at = holds ? await this.#choose(stored, target) : undefined;
    await this.#store(at, text);
    const newest = target.revision?.checkout.declarations;
    const declarations = at && (await this.#read(at, target.revision));
    this.#held = at && declarations && { at, declarations };
    const changed = declarations && newest ? listChanges(declarations, newest) : [];
    this.#changes = [...new Set([...(at?.unapproved ?? []), ...changed])];
  }

  /** @param isObserving Whether the tool, and not Lockstep, is in charge of the stack. */
  async onPassEnded(isObserving: boolean): Promise<void> {
    const { at } = this.#held ?? {};
    if (at === undefined) return;
    const next = { ...at, followsTool: isObserving || undefined };
    await this.#store(next, this.#deps.state.current?.content.heldDeclarations);
  }

  async #choose(
    stored: StoredDeclarations | undefined,
    { kind, revision }: Target<LoadedRevision>,
  ): Promise<StoredDeclarations | undefined> {
    const { declarations } = revision?.checkout ?? {};
    if (stored === undefined && declarations && isLeaf(declarations)) return undefined;
    const last = stored ?? (await this.#findRecorded());
    if (kind !== "tip") return last;
    const newest = { commit: revision.commit, inputs: revision.inputsId };
    if (this.#mayApply) return newest;
    if (last !== undefined && last.followsTool !== true) return last;
    return { ...newest, unapproved: await this.#listUnapproved(declarations), followsTool: true };
  }

  get #mayApply(): boolean {
    return this.#deps.state.allowsWrites && this.#setup.config.parent?.suspendedInGit === undefined;
  }

  /** A hold begins with the revision that the stack ran before it. */
  async #findRecorded(): Promise<StoredDeclarations | undefined> {
    const { loader, state } = this.#deps;
    const { revision: commit } = (await state.read()).content;
    return commit === "" ? undefined : { commit, inputs: (await loader.findLastGood())?.inputsId };
  }

  async #read(at: StoredDeclarations, newest: LoadedRevision | undefined): Promise<Declarations> {
    const { at: last, declarations = UNREADABLE } = this.#held ?? {};
    if (newest?.commit === at.commit && newest.inputsId === at.inputs) {
      return newest.checkout.declarations ?? UNREADABLE;
    }
    const isKnown = declarations !== UNREADABLE && last?.commit === at.commit;
    if (isKnown && last.inputs === at.inputs) return declarations;
    return (await this.#deps.loader.readDeclarations(at)) ?? UNREADABLE;
  }

  async #store(at: StoredDeclarations | undefined, text: string | undefined): Promise<void> {
    const heldDeclarations = at && JSON.stringify(at);
    if (heldDeclarations !== text) await this.#deps.state.write(() => ({ heldDeclarations }));
  }

  async #listUnapproved({ children } = UNREADABLE): Promise<readonly string[]> {
    const { agentCluster } = this.#setup.ports;
    const objects = children.flatMap(({ object }) => object ?? []);
    const live = new Map<string, JsonObject>();
    for (const [first] of Map.groupBy(objects, ({ id }) => `${id.kind} ${id.namespace}`).values()) {
      const { kind = "", namespace = "" } = first?.id ?? {};
      const apiVersion = textAt(first?.body, "apiVersion") ?? "";
      const listing = agentCluster.list({
        apiVersion,
        kind,
        namespace,
        name: "",
        labelSelector: "",
      });
      for (const each of (await listing.catch(tolerate(ClusterError))) ?? []) {
        live.set(objectKey(idOf(each)), each);
      }
    }
    return children.flatMap(({ name, object }) =>
      object && isLiveAs(object, live.get(objectKey(object.id))) ? [] : name,
    );
  }
}

/** A user or `lockstep switch` may have set `suspend`. */
function isLiveAs({ body, tool }: ToolObject, live: JsonObject | undefined): boolean {
  const { suspend: _, ...wanted } = objectAt(body, "spec") ?? {};
  const spec = objectAt(live, "spec") ?? null;
  if (spec === null || !isStoredAs(wanted, spec)) return false;
  return hasTrait(tool, "getsDefaults") || isStoredAs(spec, wanted);
}

function isLeaf({ argoObjects = [], children, toolObjects = [] }: Declarations): boolean {
  return argoObjects.length + children.length + toolObjects.length === 0;
}

function listChanges(held: Declarations, newest: Declarations): readonly string[] {
  if (held === newest) return [];
  const [before = [], after = []] = [held, newest].map(
    ({ argoObjects = [], children, toolObjects = [] }) => {
      const declaring = new Set(children.map(({ object }) => object));
      return [
        ...toolObjects.flatMap((each) =>
          declaring.has(each) ? [] : { id: each.id, content: each.body },
        ),
        ...argoObjects.map(({ data, id }) => ({ id, content: data })),
      ];
    },
  );
  const others = [...before, ...after].filter((each) =>
    [before, after].some((side) => !side.some((other) => dequal(other, each))),
  );
  return [...listChangedChildren(held, newest), ...others.map(({ id }) => `${id.kind} ${id.name}`)];
}
