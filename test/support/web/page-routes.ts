import { openStackQueries } from "../../../src/cli/commands/page-queries.ts";
import { StackOwners } from "../../../src/web/access/concealment.ts";
import { UserView } from "../../../src/web/access/user-view.ts";
import { listQueryRoutes } from "../../../src/web/actions/queries.ts";
import { listActionRoutes } from "../../../src/web/actions/routes.ts";
import { matchPath } from "../../../src/web/http/route-table.ts";
import { objectRoutes } from "../../../src/web/objects/routes.ts";
import type { runParent } from "../agent/child-stacks.ts";
import { openPageActions } from "../cli/page-actions.ts";

/**
 * The handlers of actions, queries and objects on the stacks of `runParent`, for a user with every verb on `stacks`.
 * @param onReviewed Called between the review of the user's rights and the handler.
 * @returns a function that takes a line such as `GET /api/status`. Only paths below `/api` with a JSON body, or none, give JSON.
 */
export async function openPageRoutes(
  agent: Awaited<ReturnType<typeof runParent>>,
  stacks: readonly string[],
  onReviewed = async (): Promise<unknown> => undefined,
  deniedVerb = "",
) {
  const { clock, cluster, manager, stackOf } = agent;
  const { config, mask } = stackOf("prod").setup;
  const queries = await openStackQueries(
    manager,
    { agent: { namespace: "agents" }, stacks: [config] },
    {
      openManagerPorts: async () => ({ clock, mask }),
      inspect: async () => ({ cluster }),
      signal: new AbortController().signal,
    },
  );
  const actions = await openPageActions(agent);
  const routes = [...listQueryRoutes(queries), ...listActionRoutes(actions), ...objectRoutes()];
  const reviews = {
    isAllowed: async (_, { name, verb }) => stacks.includes(name) && verb !== deniedVerb,
  };
  const deps = { view: manager.view, owners: new StackOwners(), reviews, cluster };
  const visitor = new UserView({ username: "ada" }, { ...deps, now: () => clock.now() });
  return async (line: string, body = "{}") => {
    const [method, address] = line.split(" ");
    const { pathname, searchParams: query } = new URL(address, "http://localhost");
    const route = routes.find((each) => each.method === method && matchPath(each.path, pathname));
    const params = matchPath(route.path, pathname);
    await visitor.refresh();
    await visitor.refreshVerbs(params.stack);
    await onReviewed();
    const isJson = pathname.startsWith("/api") && body.startsWith("{");
    const request = { method, body, headers: { accept: isJson ? "" : "text/html" } };
    const reply = route.handle({ request, params, query, visitor, nowMs: clock.now() });
    await clock.advance(1_000);
    return reply;
  };
}
