import { z } from "zod";
import { stackPath } from "../../agent/runtime/page-paths.ts";
import { ACTION_VERBS, type Action } from "../../core/config/access/verbs.ts";
import { AgentError } from "../../core/model/base/errors.ts";
import { parseJson } from "../../core/model/object/json.ts";
import { mapLines } from "../../core/report/diff/plan-blocks.ts";
import type { ActionRequest, ActionResult, StackActions } from "../../ports/stack-actions.ts";
import { COMMAND_PROTOCOL } from "../../ports/stack-queries.ts";
import { withoutGroup } from "../access/concealment.ts";
import { denyRight } from "../access/guard.ts";
import { jsonResponse, redirect, type WebResponse } from "../http/response.ts";
import { onStack, type RouteEntry, type Visit } from "../http/route-table.ts";
import { errorReply, wantsHtml } from "../views/reply.ts";
import { followPath } from "../views/request.ts";
import { showActionForm } from "./form.ts";

const REVIEWED_OBJECTS_MAX = 50;

const optional = z.string().max(500).optional();
const reason = z.string().max(500).default("");
const flag = z.union([z.boolean(), z.stringbool()]).optional();

const commit = z.string().min(7).max(64).optional();
/** What a command with `--server` adds to the body of any verb. */
const commandSchema = z.looseObject({
  command: z.object({
    isForAll: z.boolean().optional(),
    isDryRun: z.boolean().optional(),
    timeoutMs: z.number().positive().optional(),
    reviewed: commit,
    confirmedPrune: commit,
    confirmedReset: commit,
  }),
});

const BODIES = {
  sync: z.strictObject({ reason, plan: optional, prune: flag }),
  rollback: z.strictObject({ reason, plan: optional, to: optional, allowDowngrade: flag }),
  confirm: z.strictObject({ reason, plan: optional }),
  suspend: z.strictObject({ reason, until: optional }),
  resume: z.strictObject({ reason, plan: optional }),
  hotfix: z.strictObject({
    reason,
    object: z.string(),
    for: optional,
    end: flag,
  }),
  restart: z.strictObject({ reason, object: z.string() }),
  retry: z.strictObject({ reason }),
  fetch: z.strictObject({ reason }),
} satisfies Record<Action, unknown>;

const STATUS_CODES: Readonly<Record<ActionResult["outcome"], number>> = {
  done: 200,
  planned: 200,
  invalid: 400,
  denied: 403,
  "plan-changed": 409,
  refused: 409,
};

/** For each action, a page with a form, and the route that the form and programs post to. */
export function listActionRoutes(act: StackActions): readonly RouteEntry[] {
  return ACTION_VERBS.flatMap((verb): readonly RouteEntry[] => [
    {
      method: "GET",
      path: `/stacks/:stack/${verb}`,
      needs: onStack("get", verb),
      async handle(visit) {
        const entries = Object.fromEntries(selectEntries(visit.query, verb));
        if ("plan" in BODIES[verb].shape) return perform(visit, verb, entries, act);
        const denied = verb === "hotfix" ? await findDeniedObjects(visit) : [];
        return showActionForm(visit, verb, { ...entries, end: entries["end"] === "true", denied });
      },
    },
    {
      method: "POST",
      path: `/api/stacks/:stack/${verb}`,
      needs: verb === "suspend" || verb === "resume" ? onStack(verb) : onStack(verb, "get"),
      formOf({ params: { stack = "" }, request }) {
        const query = new URLSearchParams(selectEntries(new URLSearchParams(request.body), verb));
        return `${stackPath(stack)}/${verb}?${query.toString()}`;
      },
      handle: async (visit) => perform(visit, verb, parseBody(visit), act),
    },
  ]);
}

/** The entries with which an address fills in a form. With `plan`, opening that address would act. */
function selectEntries(query: URLSearchParams, verb: Action): [string, string][] {
  return [...query].filter(
    ([name, value]) => value !== "" && name !== "plan" && Object.hasOwn(BODIES[verb].shape, name),
  );
}

/** The objects that the visitor may not get. Each costs a review, so those of a large stack are all offered. */
async function findDeniedObjects({ params, visitor }: Visit): Promise<readonly string[]> {
  const stack = visitor.read().stacks.find(({ status }) => status.name === params["stack"]);
  const ids = stack?.status.objects.map(({ id }) => id) ?? [];
  if (ids.length > REVIEWED_OBJECTS_MAX) return [];
  const rights = await Promise.all(ids.map(async (id) => visitor.may({ kind: "object", id })));
  return ids.filter((_, index) => rights[index] !== true);
}

/** JSON, or a browser's form, in which an empty field is unset. */
function parseBody(visit: Visit): unknown {
  const { body } = visit.request;
  if (body.trimStart().startsWith("{") || !wantsHtml(visit)) {
    return body === "" ? {} : parseJson(body);
  }
  return Object.fromEntries([...new URLSearchParams(body)].filter(([, value]) => value !== ""));
}

function splitCommand(body: unknown): readonly [ActionRequest["command"], rest: unknown] {
  const { command, ...rest } = commandSchema.safeParse(body).data ?? {};
  return [command, command ? rest : body];
}

async function perform(
  visit: Visit,
  verb: Action,
  body: unknown,
  act: StackActions,
): Promise<WebResponse> {
  const { visitor } = visit;
  const { stack = "" } = visit.params;
  const [command, rest] = splitCommand(body);
  const { data: fields, error } = BODIES[verb].safeParse(rest);
  if (fields === undefined) {
    const issues = error.issues.map(
      ({ path, message }) => `${path.join(".") || "JSON body"}: ${message}`,
    );
    return errorReply(visit, 400, issues.join("; "));
  }
  const typedId =
    "object" in fields && typeof fields.object === "string" ? fields.object : undefined;
  const { objects = [] } =
    visitor.read().stacks.find(({ status }) => status.name === stack)?.status ?? {};
  const object = objects.find(({ id }) => id === typedId || withoutGroup(id) === typedId)?.id;
  if (typedId !== undefined) {
    if (object === undefined) {
      return errorReply(visit, 400, `object: stack ${stack} has no ${typedId}`);
    }
    const right = { kind: "object", id: object } as const;
    // A restart shows nothing of the object, and the stack's verb is enough for it.
    if (verb === "hotfix" && !(await visitor.may(right))) return denyRight(visit, right);
  }
  const isPreview = visit.request.method === "GET";
  const showsSteps = await showsResumeSteps(visit, verb, stack);
  const request = {
    ...fields,
    command,
    isPreview,
    showsSteps,
    object,
    stack,
    verb,
    user: visitor.user ?? "",
  };
  const { status, ...outcome } = await withStatusCode(
    act(request, async (reach, other) =>
      visitor.may({ kind: "stack", verb: other ?? verb, stack, reach }),
    ),
  );
  return showResult(visit, request, concealResult(visit, outcome), status);
}

/** Only the page gets the blocks of a plan. */
function concealResult(visit: Visit, { blocks, message, ...rest }: ActionResult): ActionResult {
  const { visitor } = visit;
  const drawn =
    wantsHtml(visit) && blocks?.map((each) => mapLines(each, (line) => visitor.conceal(line)));
  return { ...rest, message: visitor.conceal(message), ...(drawn && { blocks: drawn }) };
}

async function showsResumeSteps(visit: Visit, verb: Action, stack: string): Promise<boolean> {
  return (
    verb === "resume" &&
    wantsHtml(visit) &&
    visit.visitor.may({ kind: "stack", verb: "get", stack })
  );
}

async function withStatusCode(
  action: Promise<ActionResult>,
): Promise<ActionResult & { readonly status: number; readonly code?: string }> {
  try {
    const result = await action;
    return { ...result, status: STATUS_CODES[result.outcome] };
  } catch (error) {
    if (!(error instanceof AgentError)) throw error;
    const status = { conflict: 409, "no-such-stack": 404 }[error.code] ?? 503;
    return { outcome: "refused", message: error.message, code: error.code, status };
  }
}

function showResult(
  visit: Visit,
  request: ActionRequest,
  result: ActionResult,
  status: number,
): WebResponse {
  const { stack, verb } = request;
  if (result.outcome === "denied") {
    return result.message === ""
      ? denyRight(visit, { kind: "stack", verb, stack })
      : errorReply(visit, status, result.message);
  }
  if (result.document !== undefined) {
    const document = visit.visitor.concealData({ protocol: COMMAND_PROTOCOL, ...result.document });
    return jsonResponse(status, { ...result, document });
  }
  if (!wantsHtml(visit)) return jsonResponse(status, result);
  const next = result.outcome === "done" && followPath(stack, { verb, atMs: visit.nowMs });
  return next ? redirect(next) : { ...showActionForm(visit, verb, request, result), status };
}
