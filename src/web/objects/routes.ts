import { onStack, type RouteEntry } from "../http/route-table.ts";
import { logChoiceOf } from "./log-choice.ts";
import { type OpenLogs, showLog } from "./log-page.ts";
import { showObject } from "./object-page.ts";

/** The routes of an object's page and of its pods' logs. */
export function objectRoutes(): readonly RouteEntry[] {
  const openLogs: OpenLogs = new Map();
  return [
    {
      method: "GET",
      path: "/stacks/:stack/object",
      needs: onStack("get"),
      hasButtons: true,
      handle: showObject,
    },
    {
      method: "GET",
      path: "/stacks/:stack/log",
      hasButtons: true,
      // The handler also checks each pod that it reads, and names them in its reply.
      needs(route) {
        const { namespace, pod } = logChoiceOf(route.query);
        const named = namespace && pod ? [{ kind: "log", namespace, pod } as const] : [];
        return [...onStack("get")(route), ...named];
      },
      handle: async (visit) => showLog(visit, openLogs),
    },
  ];
}
