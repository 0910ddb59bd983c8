import { dequal } from "dequal";
import {
  type Declaration,
  type Declarations,
  findChild,
  haveSameSettings,
} from "../../../core/children/declarations/declarations.ts";
import type { HoldContext } from "./context.ts";

/** What a child has of the commits that a window keeps from its parent. */
export interface ChildRelease {
  readonly commit: string;
  /** `undefined` if the commit cannot be read after a restart. */
  readonly declaration: Declaration | undefined;
  /** Set while the tip declares the child differently, and no trailer allows that. */
  readonly isHeld?: true;
}

type Releases = ReadonlyMap<string, ChildRelease>;

/**
 * Stores the commit of each child that a trailer has released from its parent's window. Neither the parent's
 * revision nor the tip need have the declaration that such a child runs. Methods throw `ClusterError`.
 */
export class ReleasedChildren {
  readonly #context: HoldContext;
  #known: Releases = new Map();

  constructor(context: HoldContext) {
    this.#context = context;
  }

  async read(): Promise<Releases> {
    const { comparer, inputs, state } = this.#context;
    const releases = new Map<string, ChildRelease>();
    for (const entry of (await state.read()).content.releasedChildren ?? []) {
      const [name = "", commit = ""] = entry.split("=");
      const known = this.#known.get(name);
      if (known?.commit === commit && known.declaration !== undefined) releases.set(name, known);
      else {
        const checkout = await comparer.render(commit, inputs.current);
        const declarations = typeof checkout === "object" ? checkout.declarations : undefined;
        releases.set(name, { commit, declaration: findChild(declarations, name) });
      }
    }
    this.#known = releases;
    return releases;
  }

  async store(releases: Releases): Promise<void> {
    const entries = [...releases].map(([name, { commit }]) => `${name}=${commit}`);
    const releasedChildren = entries.length > 0 ? entries : undefined;
    await this.#context.state.write((stored) =>
      dequal(stored.releasedChildren, releasedChildren) ? {} : { releasedChildren },
    );
    this.#known = releases;
  }

  /** The released children that these declarations change. */
  async listChangedBy(declarations: Declarations | undefined): Promise<readonly string[]> {
    return [...(await this.read())].flatMap(([name, { declaration }]) =>
      declaration && !haveSameSettings(declaration, findChild(declarations, name)) ? [name] : [],
    );
  }
}
