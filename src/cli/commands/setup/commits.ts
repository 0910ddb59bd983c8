import { declaresChildren } from "../../../core/children/settings/names.ts";
import type { AgentConfig, StackConfig } from "../../../core/config/agent-config.ts";
import { uniqueBy } from "../../../core/model/base/collections.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import type { Parsed } from "../../../core/model/base/problem.ts";
import type { PreviewSource } from "../../arguments/command.ts";
import {
  type ChildRef,
  type DeclaredStacks,
  findDeclaredStacks,
  type GitSearch,
} from "../../context/children/declared.ts";
import type { CommandContext } from "../../context/command-context.ts";

/**
 * Looks up stacks by Git ref for `check` and `install`, since each ref may declare different child
 * stacks. Results are cached until it is disposed.
 */
export class StacksByRef {
  readonly config: AgentConfig;
  readonly context: CommandContext;
  readonly #declaredByRef = new Map<string, Promise<DeclaredStacks>>();

  constructor(config: AgentConfig, context: CommandContext) {
    this.config = config;
    this.context = context;
  }

  /**
   * The stacks that Git declares at a ref.
   * @param ref `undefined` for the branch tip. A string is a ref of the top-level stacks.
   * @throws {ClusterError}
   */
  async at(ref: string | ChildRef | undefined): Promise<DeclaredStacks> {
    const search: GitSearch =
      typeof ref === "object"
        ? { childRef: ref }
        : { previewOf: () => (ref === undefined ? {} : { ref }) };
    const key = JSON.stringify(ref ?? null);
    const declared =
      this.#declaredByRef.get(key) ?? findDeclaredStacks(this.config, search, this.context);
    this.#declaredByRef.set(key, declared);
    return declared;
  }

  /**
   * A stack's settings at a ref, and the ref or commit that it must read (`preview`).
   * @throws {SourceError} `not-found` for a child that the ref does not declare.
   */
  async find(
    requestedStack: StackConfig,
    ref: string | ChildRef | undefined,
  ): Promise<Parsed<{ readonly stack: StackConfig; readonly preview: PreviewSource }>> {
    const { name, parent } = requestedStack;
    if (parent === undefined && !declaresChildren(requestedStack)) {
      return {
        ok: true,
        value: { stack: requestedStack, preview: typeof ref === "string" ? { ref } : {} },
      };
    }
    const { tree, failures, previews } = await this.at(ref);
    const stack = tree.byName.get(name);
    if (stack === undefined) throw new SourceError("not-found", `stack ${name} is not declared`);
    const failure = failures.get(name);
    if (failure instanceof SourceError) throw failure;
    const problems = failure ?? tree.children.get(name)?.rejected ?? [];
    if (problems.length > 0) return { ok: false, problems };
    return { ok: true, value: { stack, preview: previews.get(name) ?? {} } };
  }

  /**
   * The stacks at the branch tip, plus any children that are declared only at `refs`.
   * @throws {ClusterError}
   */
  async list(refs: readonly string[]): Promise<readonly StackConfig[]> {
    if (!this.config.stacks.some(declaresChildren)) return this.config.stacks;
    const stacks: StackConfig[] = [];
    for (const ref of [undefined, ...refs]) stacks.push(...(await this.at(ref)).tree.stacks);
    return uniqueBy(stacks, ({ name }) => name);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const result of await Promise.allSettled(this.#declaredByRef.values())) {
      if (result.status === "fulfilled") await result.value.close();
    }
  }
}
