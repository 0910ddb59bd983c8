import type { ClockPort } from "./clock-port.ts";

/** The page of a running agent, as `--server` or `lockstep login` names it. */
export interface PageAddress {
  /** An origin, with HTTPS or on loopback. */
  readonly url: string;
  readonly caFile?: string | undefined;
}

export interface PageRequest {
  readonly method: "GET" | "POST";
  readonly path: string;
  readonly body?: object | undefined;
  /** The default is `LOCKSTEP_TOKEN`, or else the stored login. An empty one is not sent. */
  readonly token?: string;
  readonly signal: AbortSignal;
}

/** A listener on loopback, to which the browser brings the code of a login. */
export interface LoginCallback {
  readonly port: number;
  /** A random value that the browser must bring too. */
  readonly state: string;
  /** A random value that only this process knows, and without which the code is worthless. */
  readonly verifier: string;
  readonly code: Promise<string>;
  close(): void;
}

/** Talks to one page, and keeps the user's login for it. Methods throw `ServerError`. */
export interface PageClient {
  readonly clock: ClockPort;
  readonly hasTokenVariable: boolean;
  /** Follows no redirect. `body` is `undefined` unless the response is JSON. */
  send(request: PageRequest): Promise<{ readonly status: number; readonly body: unknown }>;
  /** @returns the stored token. */
  readLogin(): Promise<string | undefined>;
  saveLogin(token: string): Promise<void>;
  removeLogin(): Promise<void>;
  /** @param port 0 picks a free one. */
  awaitBrowser(port: number): Promise<LoginCallback>;
  /** A failure is ignored, because the command prints the address too. */
  openBrowser(url: string): void;
  close(): Promise<void>;
}
