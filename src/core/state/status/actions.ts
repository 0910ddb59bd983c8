import { z } from "zod";
import { shortCommit } from "../../model/base/text.ts";
import { parseJson } from "../../model/object/json.ts";

/** How many actions a stack remembers, besides the approvals of its rollouts. */
export const ACTIONS_MAX = 10;

/** What users asked for on the page or through its API, newest first. */
export const actionsSchema = z.array(
  z.object({
    /** One of `ACTION_VERBS`. */
    verb: z.string(),
    user: z.string(),
    reason: z.string(),
    /** The object of a restart or hot-fix, and whether the user ended the hot-fix. */
    object: z.string().optional(),
    end: z.boolean().optional(),
    /** The commit that a sync of a manual stack has approved. */
    approved: z.string().optional(),
    /** The commit that last changed the stack, if `approved` did not. */
    approvedChange: z.string().optional(),
    /** RFC 3339. */
    at: z.string(),
  }),
);
export type StackAction = Readonly<z.output<typeof actionsSchema>[number]>;

/** `undefined` if none is stored, or the text is damaged. */
export function parseActions(text = ""): StackAction[] | undefined {
  return text === "" ? undefined : actionsSchema.safeParse(parseJson(text)).data;
}

/** `by oidc:ada: the database is down`. */
export function describeActor({ user, reason }: Pick<StackAction, "user" | "reason">): string {
  return reason === "" ? `by ${user}` : `by ${user}: ${reason}`;
}

/** `suspend`, or `end of hotfix Deployment.apps/shop/web`. */
export function nameAction({ approved, approvedChange, end, object, verb }: StackAction): string {
  if (approved !== undefined) return `approval of ${shortCommit(approvedChange ?? approved)}`;
  return `${end === true ? "end of " : ""}${verb}${object === undefined ? "" : ` ${object}`}`;
}

export function describeAction(action: StackAction): string {
  return `${nameAction(action)} at ${action.at.replace(/\.\d+Z$/, "Z")} ${describeActor(action)}`;
}

interface Questions {
  readonly objects: readonly { readonly blockers: readonly { readonly confirm?: string }[] }[];
  readonly orphans: readonly { readonly confirm?: string }[];
}

/** The commit that `--confirm-prune` must name, if a prune or a write waits for it. */
export function findUnconfirmedCommit({ objects, orphans }: Questions): string | undefined {
  const holds = [...orphans, ...objects.flatMap(({ blockers }) => blockers)];
  return holds.find(({ confirm }) => confirm !== undefined)?.confirm;
}

/** What a stack's status asks a user to confirm: an older commit, or a loss of objects or data. */
export function findConfirmation(
  status: Questions & {
    readonly tip: string;
    readonly refusals: readonly { readonly code: string }[];
  },
): { readonly kind: "reset" | "prune"; readonly commit: string } | undefined {
  if (status.refusals.some(({ code }) => code === "behind-cluster")) {
    return { kind: "reset", commit: status.tip };
  }
  const commit = findUnconfirmedCommit(status);
  return commit === undefined ? undefined : { kind: "prune", commit };
}
