import type { Actor } from "./actor.ts";

/** Requests that are sent to both servers, in a namespace of their own (`$ns`). */
export interface Scenario {
  readonly title: string;
  readonly run: (actor: Actor) => Promise<void>;
}

export function scenario(title: string, run: Scenario["run"]): Scenario {
  return { title, run };
}
