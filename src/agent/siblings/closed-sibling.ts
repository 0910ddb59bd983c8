import { SourceError } from "../../core/base/errors.ts";
import type { Problem } from "../../core/base/problem.ts";
import { countText, shortCommit } from "../../core/base/text.ts";
import { withPlaceholders } from "../../core/inputs/placeholders.ts";
import type { Renderer } from "../../ports/renderer.ts";
import type { SourcePort } from "../../ports/source-port.ts";
import { openSourceCache } from "../render/source-cache.ts";
import type { SiblingSetup, StackSetup } from "../runtime/setup.ts";
import { type CheckedOut, checkOut } from "../source/checkout.ts";
import { describeCheckOut } from "../source/checkout-options.ts";
import { VariableSources } from "../source/variable-sources.ts";

/** The repository of a stack that is in the configuration but does not run in this process. */
export class ClosedSibling {
  readonly #setup: StackSetup;
  readonly #sibling: SiblingSetup;
  readonly #renderers: readonly Renderer[];
  readonly #cache = openSourceCache();
  #source: SourcePort | undefined;
  #checkout: CheckedOut | undefined;
  #lastWarning = "";

  constructor(setup: StackSetup, sibling: SiblingSetup) {
    this.#setup = setup;
    this.#sibling = sibling;
    this.#renderers = setup.openRenderers(sibling.config);
  }

  /** The tip, if the last refresh could read it and found it valid. */
  get checkout(): CheckedOut | undefined {
    return this.#checkout;
  }

  invalidate(): void {
    this.#checkout = undefined;
  }

  async refresh(): Promise<void> {
    const before = this.#checkout;
    const { config } = this.#sibling;
    this.invalidate();
    try {
      this.#source ??= this.#setup.openSibling(config);
      const tip = await this.#source.findTip();
      const isSame =
        before?.desired.revision === tip &&
        before.unknownKinds.length === 0 &&
        config.substitute === undefined;
      this.#checkout = isSame ? before : await this.#read(this.#source, tip);
    } catch (error) {
      if (!(error instanceof SourceError)) throw error;
      this.#warn(error.code, error.message);
    }
  }

  async close(): Promise<void> {
    await this.#source?.close();
  }

  async #read(source: SourcePort, tip: string): Promise<CheckedOut | undefined> {
    const { clock } = this.#setup.ports;
    const cluster = this.#setup.clusterFor(this.#sibling.config);
    const read = await new VariableSources(this.#sibling.config, cluster).read();
    const variables =
      this.#setup.isUnmerged === true ? withPlaceholders(read, this.#setup.ports.digest) : read;
    const options = describeCheckOut(
      { ...this.#sibling, renderers: this.#renderers },
      { source, cache: this.#cache, cluster, clock },
    );
    const result = await checkOut(tip, { ...options, variables });
    if (!result.ok) {
      this.#warn("problem", describeProblems(tip, result.problems));
      return undefined;
    }
    this.#lastWarning = "";
    return result.value;
  }

  #warn(code: string, message: string): void {
    if (message !== this.#lastWarning) {
      this.#setup.ports.log.warn(message, { stack: this.#sibling.name, code });
    }
    this.#lastWarning = message;
  }
}

/** Only the first error: the stack's own leader reports them all. */
function describeProblems(tip: string, [first, ...more]: readonly Problem[]): string {
  const rest = more.length === 0 ? "" : `; and ${countText(more.length, "more error")}`;
  return `commit ${shortCommit(tip)} is invalid: ${first?.where}: ${first?.what}${rest}`;
}
