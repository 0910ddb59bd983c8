import { afterAll, beforeAll } from "vitest";
import { type GiteaFixture, makeGiteaFixture } from "./forge-fixture.ts";

/** A real Gitea for the tests of one `describe`: started before them, ended after them. @returns what gives it. */
export function useGitea(options: Parameters<typeof makeGiteaFixture>[0] = {}): () => GiteaFixture {
  let fixture: GiteaFixture | undefined;
  beforeAll(async () => {
    fixture = await makeGiteaFixture(options);
  });
  afterAll(async () => {
    await fixture?.close();
  });
  return () => {
    if (fixture === undefined) throw new Error("there is no Gitea");
    return fixture;
  };
}
