import { AgentError } from "../../core/model/base/errors.ts";
import {
  COMMAND_PROTOCOL,
  type StackQueries,
  type StackQueryName,
} from "../../ports/stack-queries.ts";
import { jsonResponse, type WebResponse } from "../http/response.ts";
import { onStack, type RouteEntry, type Visit } from "../http/route-table.ts";

const ON_SELECTIONS = ["status", "history", "graph", "selection", "awaited", "owner"] as const;

/** What the commands with `--server` read. A stack that the visitor may not see is in no selection. */
export function listQueryRoutes(ask: StackQueries): readonly RouteEntry[] {
  function route(prefix: string, name: StackQueryName, needs: RouteEntry["needs"]): RouteEntry {
    const path = `${prefix}/${name}`;
    return { method: "GET", path, needs, handle: async (visit) => answer(visit, name, ask) };
  }
  return [
    ...ON_SELECTIONS.map((name) => route("/api", name, "login")),
    ...ON_SELECTIONS.map((name) => route("/api/stacks/:stack", name, "login")),
    route("/api/stacks/:stack", "commit-progress", "login"),
    route("/api/stacks/:stack", "rollback-progress", "login"),
    // It makes the agent fetch.
    route("/api/stacks/:stack", "sync-progress", onStack("get", "sync")),
  ];
}

async function answer(
  { params: { stack }, query, visitor }: Visit,
  name: StackQueryName,
  ask: StackQueries,
): Promise<WebResponse> {
  function readVisible(): ReadonlySet<string> {
    return new Set(visitor.read().stacks.map(({ status }) => status.name));
  }
  async function reviewAgain(): Promise<ReadonlySet<string>> {
    await visitor.refresh();
    return readVisible();
  }
  const parameters = Object.fromEntries(query);
  const protocol = COMMAND_PROTOCOL;
  try {
    const result = await ask({ name, stack, parameters, visible: readVisible(), reviewAgain });
    if (!result.ok) {
      // Concealing the name that the visitor has typed would tell them that it exists.
      const isUnknown = stack !== undefined && !readVisible().has(stack);
      return jsonResponse(isUnknown ? 404 : 400, { protocol, ...result });
    }
    return jsonResponse(200, { protocol, ok: true, value: visitor.concealData(result.value) });
  } catch (error) {
    if (!(error instanceof AgentError)) throw error;
    return jsonResponse(503, { code: error.code, message: visitor.conceal(error.message) });
  }
}
