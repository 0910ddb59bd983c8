import { dequal } from "dequal";
import { hasTrait } from "../../../core/catalogue/profiles/traits.ts";
import type { Declarations } from "../../../core/children/declarations/declarations.ts";
import { listChangedChildren } from "../../../core/children/declarations/newest-declarations.ts";
import { holdsDeclarations } from "../../../core/children/settings/holds.ts";
import type { ToolObject } from "../../../core/compat/tool.ts";
import { ClusterError, tolerate } from "../../../core/model/base/errors.ts";
import { listText } from "../../../core/model/base/text.ts";
import { type JsonObject, objectAt, textAt } from "../../../core/model/object/json.ts";
import { idOf } from "../../../core/model/object/live-object.ts";
import { objectKey } from "../../../core/model/object/object-id.ts";
import { isStoredAs } from "../../../core/plan/desired/live-match.ts";
import { type StoredDeclarations } from "../../../core/state/holds/held-declarations.ts";
import type { StackHold } from "../../../core/target/holds.ts";
import type { Target } from "../../../core/target/target.ts";
import type { LoadedRevision } from "../../source/revision.ts";
import type { HoldContext } from "./context.ts";

const NAMES_SHOWN_MAX = 5;

/** No child counts as removed, so each keeps its last valid declaration. */
const UNREADABLE: Declarations = { children: [], isComplete: false };

/**
 * Keeps the declarations that a manual Application, or a suspended object of Flux or Argo CD, last applied. Its
 * children follow Git under those. Async methods throw `ClusterError`.
 */
export class DeclarationsHold {
  hold: (StackHold<"declarations"> & { readonly at: StoredDeclarations }) | undefined;
  readonly #context: HoldContext;

  constructor(context: HoldContext) {
    this.#context = context;
  }

  /**
   * Call it after each activation, before the children get its declarations.
   * @param allowsWrites Whether no other hold keeps the stack from applying them.
   */
  async review(target: Target<LoadedRevision>, allowsWrites: () => boolean): Promise<void> {
    const { setup, state } = this.#context;
    const holds = holdsDeclarations(setup.config);
    if (!holds && state.current?.content.heldDeclarations === undefined) return;
    const at = holds ? await this.#choose(target, allowsWrites) : undefined;
    await this.#store(at);
    if (at === undefined) return void (this.hold = undefined);
    const newest = target.revision?.checkout.declarations;
    const declarations = await this.#read(at, target.revision);
    const changed = newest ? listChanges(declarations, newest) : [];
    const changes = [...new Set([...(at.unapproved ?? []), ...changed])];
    const what = `the new declarations of ${listText(changes, NAMES_SHOWN_MAX)} wait until this stack is synced`;
    const warnings = changes.length === 0 ? [] : [{ where: "children", what }];
    this.hold = { cause: "declarations", at, declarations, changes, warnings };
  }

  /** @param isObserving Whether the tool, and not Lockstep, is in charge of the stack. */
  async onPassEnded(isObserving: boolean): Promise<void> {
    const { at } = this.hold ?? {};
    if (at !== undefined) await this.#store({ ...at, followsTool: isObserving || undefined });
  }

  /** The lack of a record must not create the state of a new stack. */
  async #store(heldDeclarations: StoredDeclarations | undefined): Promise<void> {
    await this.#context.state.write((stored) =>
      (stored.heldDeclarations ?? heldDeclarations) ? { heldDeclarations } : {},
    );
  }

  async #choose(
    { kind, revision }: Target<LoadedRevision>,
    allowsWrites: () => boolean,
  ): Promise<StoredDeclarations | undefined> {
    const { setup, state } = this.#context;
    const { heldDeclarations: stored } = (await state.read()).content;
    const { declarations } = revision?.checkout ?? {};
    if (stored === undefined && declarations && isLeaf(declarations)) return undefined;
    const last = stored ?? (await this.#findRecorded());
    if (kind !== "tip") return last;
    const newest = { commit: revision.commit, inputs: revision.inputsId };
    if (allowsWrites() && setup.config.parent?.suspendedInGit === undefined) return newest;
    if (last !== undefined && last.followsTool !== true) return last;
    return { ...newest, unapproved: await this.#listUnapproved(declarations), followsTool: true };
  }

  /** A hold begins with the revision that the stack ran before it. */
  async #findRecorded(): Promise<StoredDeclarations | undefined> {
    const { loader, state } = this.#context;
    const { revision: commit } = (await state.read()).content;
    return commit === "" ? undefined : { commit, inputs: (await loader.findLastGood())?.inputsId };
  }

  async #read(at: StoredDeclarations, newest: LoadedRevision | undefined): Promise<Declarations> {
    const { at: last, declarations = UNREADABLE } = this.hold ?? {};
    if (newest?.commit === at.commit && newest.inputsId === at.inputs) {
      return newest.checkout.declarations ?? UNREADABLE;
    }
    const isKnown = declarations !== UNREADABLE && last?.commit === at.commit;
    if (isKnown && last.inputs === at.inputs) return declarations;
    return (await this.#context.loader.readDeclarations(at)) ?? UNREADABLE;
  }

  async #listUnapproved({ children } = UNREADABLE): Promise<readonly string[]> {
    const { agentCluster } = this.#context.setup.ports;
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
