import { LRUCache } from "lru-cache";
import { STACKS_RESOURCE, type StackVerb } from "../../core/config/access/verbs.ts";
import type { Permission } from "../../core/config/install/rbac.ts";
import { ClusterError, tolerate } from "../../core/model/base/errors.ts";
import type { PageStack } from "../../core/report/page-document.ts";

const LIMITS = {
  /** How long an answer counts. With the check of open streams, a revoked right ends within 30 s. */
  answerMs: 15_000,
  /** The most old denials of a list that are asked again within `answerMs`, at each scope. */
  denials: 10,
  answers: 20_000,
  concurrency: 4,
} as const;

export const READ_LOGS = { group: "", resource: "pods/log", verb: "get" } as const;

type Scope = Pick<Permission, "namespace" | "name">;
export type NamedStack = Pick<PageStack, "namespace"> & {
  readonly status: { readonly name: string };
};

/** From the widest to the narrowest. One answer for a namespace saves one for each of its stacks. */
const SCOPES: readonly ((stack: NamedStack) => Scope)[] = [
  () => ({ namespace: "", name: "" }),
  ({ namespace }) => ({ namespace, name: "" }),
  ({ namespace, status: { name } }) => ({ namespace, name }),
];

interface ReviewAnswer {
  readonly askedAtMs: number;
  readonly isAllowed: Promise<boolean>;
  isDenied: boolean;
}

/** What RBAC has lately allowed one user. Methods throw `ClusterError` if a review fails. */
export class UserRights {
  readonly #review: (permission: Permission) => Promise<boolean>;
  readonly #now: () => number;
  readonly #answers = new LRUCache<string, ReviewAnswer>({
    maxSize: LIMITS.answers,
    sizeCalculation: () => 1,
  });
  #deniedAgainAtMs = -Infinity;

  constructor(review: (permission: Permission) => Promise<boolean>, now: () => number) {
    this.#review = review;
    this.#now = now;
  }

  /** @param denialMs How long a denial counts. By default, a new right works at once. */
  async has(permission: Permission, denialMs = 0): Promise<boolean> {
    const key = keyOf(permission);
    const known = this.#answers.get(key);
    const askedAtMs = this.#now();
    if (known && askedAtMs - known.askedAtMs < (known.isDenied ? denialMs : LIMITS.answerMs)) {
      return known.isAllowed;
    }
    const answer = { askedAtMs, isAllowed: this.#review(permission), isDenied: false };
    this.#answers.set(key, answer);
    try {
      answer.isDenied = !(await answer.isAllowed);
    } catch (error) {
      this.#answers.delete(key);
      throw error;
    }
    return !answer.isDenied;
  }

  /** Asks about one stack. A user has the verb on a name if they have it at any scope. */
  async hasOn(stack: NamedStack, verb: StackVerb): Promise<boolean> {
    const permission = { ...STACKS_RESOURCE, verb, namespace: stack.namespace };
    return this.has({ ...permission, name: stack.status.name }, 1_000);
  }

  /** For links only, so a denial counts as long as a grant. An empty namespace stands for all. */
  async hasLogsIn(namespace: string): Promise<boolean> {
    return this.has({ ...READ_LOGS, namespace, name: "" }, LIMITS.answerMs);
  }

  /**
   * The stacks on which the user lacks the verb. Only a grant must be recent: asking again for every
   * denial would cost a review per stack, so a long list of them is renewed bit by bit.
   */
  async findDenied<Stack extends NamedStack>(
    stacks: readonly Stack[],
    verb: StackVerb,
  ): Promise<readonly Stack[]> {
    const mayRenew = this.#now() - this.#deniedAgainAtMs >= LIMITS.answerMs;
    let denied = stacks;
    for (const scopeOf of SCOPES) {
      const permissions = denied.map((each) => ({ ...STACKS_RESOURCE, verb, ...scopeOf(each) }));
      const keys = permissions.map(keyOf);
      const questions = new Map(permissions.map((each, index) => [keys[index] ?? "", each]));
      const granted = await this.#findGranted(questions, mayRenew);
      denied = denied.filter((_, index) => !granted.has(keys[index] ?? ""));
    }
    return denied;
  }

  async #findGranted(
    questions: ReadonlyMap<string, Permission>,
    mayRenew: boolean,
  ): Promise<ReadonlySet<string>> {
    const open: Permission[] = [];
    const oldDenials: { readonly permission: Permission; readonly askedAtMs: number }[] = [];
    const oldAtMs = this.#now() - LIMITS.answerMs;
    for (const [key, permission] of questions) {
      const { askedAtMs = 0, isDenied = false } = this.#answers.peek(key) ?? {};
      if (!isDenied) open.push(permission);
      else if (askedAtMs <= oldAtMs) oldDenials.push({ permission, askedAtMs });
    }
    if (questions.size <= LIMITS.denials) open.push(...oldDenials.map((each) => each.permission));
    else if (mayRenew && oldDenials.length > 0) {
      this.#deniedAgainAtMs = this.#now();
      const oldest = oldDenials
        .toSorted((a, b) => a.askedAtMs - b.askedAtMs)
        .slice(0, LIMITS.denials);
      for (const { permission } of oldest) void this.has(permission).catch(tolerate(ClusterError));
    }
    const granted = new Set<string>();
    // A few at a time, so that one user's first visit does not fill the queue of reviews.
    const remaining = open.values();
    const workers = Array.from({ length: LIMITS.concurrency }, async () => {
      for (const each of remaining) {
        if (await this.has(each, LIMITS.answerMs)) granted.add(keyOf(each));
      }
    });
    await Promise.all(workers);
    return granted;
  }
}

function keyOf({ namespace, group, resource, name, verb }: Permission): string {
  return `${verb} ${group} ${resource} ${namespace}\0${name}`;
}
