/**
 * The most bytes written to a connection at once. Queued buffers are shared between clients, but
 * TLS copies written ones.
 */
const PIECE_BYTES = 64 * 1024;
/** A client that has read nothing for this long may be disconnected when memory is needed. */
const PATIENCE_MS = 10_000;
/**
 * So may a client whose average rate is below this, so that trickling reads cannot hold memory for
 * hours.
 */
const TAKEN_BYTES_MIN_PER_MS = 256;

/** The parts of `ServerResponse` that are used here. */
interface Connection {
  readonly writableLength: number;
  on(event: "close" | "drain", listener: () => void): unknown;
  write(bytes: Buffer): boolean;
  end(): unknown;
  destroy(): unknown;
}

/** Writes one response in chunks, respecting backpressure. */
export class Outlet implements Laggard {
  readonly #response: Connection;
  readonly #backlog: Backlog;
  readonly #waiting: Buffer[] = [];
  #waitingBytes = 0;
  /** How much of the first queued buffer has been written. */
  #handedBytes = 0;
  #isBlocked = false;
  #isEnding = false;
  #isOver = false;
  #isWatch = false;
  #movedAt = performance.now();
  /** When the client last had nothing to read. The average rate is measured from here. */
  #beganAt = this.#movedAt;
  #takenBytes = 0;

  constructor(response: Connection, backlog: Backlog) {
    this.#response = response;
    this.#backlog = backlog;
    backlog.add(this);
    response.on("drain", () => {
      this.#isBlocked = false;
      this.#pump();
    });
    response.on("close", () => {
      this.#release();
    });
  }

  get ownBytes(): number {
    return this.#response.writableLength;
  }

  get unreadBytes(): number {
    return this.#waitingBytes - this.#handedBytes + this.ownBytes;
  }

  /**
   * A watch can resume, so it may always be evicted. Another response is evicted only if its client
   * has stalled.
   */
  get isExpendable(): boolean {
    if (this.unreadBytes === 0) return false;
    return this.#isWatch || this.#isGone;
  }

  get #isGone(): boolean {
    const now = performance.now();
    const allowedMs = PATIENCE_MS + this.#takenBytes / TAKEN_BYTES_MIN_PER_MS;
    return now - this.#movedAt > PATIENCE_MS || now - this.#beganAt > allowedMs;
  }

  becomeWatch(): void {
    this.#isWatch = true;
  }

  /** The buffer may be shared with other responses, so it must not be modified. */
  send(bytes: Buffer): void {
    if (this.#isOver || bytes.length === 0) return;
    if (this.#waiting.length === 0) this.#movedAt = performance.now();
    if (this.unreadBytes === 0) this.#begin();
    this.#waiting.push(bytes);
    this.#waitingBytes += bytes.length;
    const isNew = this.#backlog.hold(bytes);
    this.#pump();
    if (isNew && this.#isWatch && this.unreadBytes > 0) this.#backlog.makeRoom();
  }

  /** Ends the response once the queue is written. */
  end(): void {
    this.#isEnding = true;
    this.#pump();
  }

  cut(): void {
    this.#release();
    this.#response.destroy();
  }

  #begin(): void {
    this.#beganAt = performance.now();
    this.#takenBytes = 0;
  }

  #pump(): void {
    for (let [first] = this.#waiting; first !== undefined; [first] = this.#waiting) {
      if (this.#isOver || this.#isBlocked) return;
      const piece = first.subarray(this.#handedBytes, this.#handedBytes + PIECE_BYTES);
      this.#handedBytes += piece.length;
      this.#takenBytes += piece.length;
      this.#movedAt = performance.now();
      this.#isBlocked = !this.#response.write(piece);
      if (this.#handedBytes === first.length) this.#forgetFirst(first);
    }
    if (this.#isEnding && !this.#isOver) {
      this.#isOver = true;
      this.#response.end();
    }
  }

  #forgetFirst(first: Buffer): void {
    this.#waiting.shift();
    this.#waitingBytes -= first.length;
    this.#handedBytes = 0;
    this.#backlog.release(first);
  }

  #release(): void {
    this.#isOver = true;
    this.#backlog.remove(this);
    for (const bytes of this.#waiting.splice(0)) this.#backlog.release(bytes);
    this.#waitingBytes = 0;
    this.#handedBytes = 0;
  }
}

/** A response that its client may read slowly. */
export interface Laggard {
  /** Unread bytes that are buffered for this response alone. */
  readonly ownBytes: number;
  /** All unread bytes, including those shared with other responses. */
  readonly unreadBytes: number;
  /** Whether it may be disconnected to free memory. */
  readonly isExpendable: boolean;
  /** Disconnects the client, and removes the response from the backlog at once. */
  cut(): void;
}

/** Limits the memory used by unread responses and incomplete request bodies. */
export interface Backlog {
  /** Starts counting a response's own buffered bytes. */
  add(answer: Laggard): void;
  remove(answer: Laggard): void;
  /** Counts a queued buffer once, however many responses share it. Returns whether it is new. */
  hold(bytes: Buffer): boolean;
  /** Undoes one `hold`. */
  release(bytes: Buffer): void;
  /** Counts bytes of an incomplete request body. A negative number releases them. */
  receive(bytes: number): void;
  /**
   * Disconnects the largest evictable responses until the backlog is within its limit.
   *
   * @returns whether there is room. If not, new requests should be rejected.
   */
  makeRoom(): boolean;
}

/**
 * The limit for the whole backlog. A single response may exceed it, if there was room when it
 * started.
 */
const BYTES_MAX = 128 * 1024 * 1024;

export function openBacklog(): Backlog {
  const answers = new Set<Laggard>();
  const holders = new Map<Buffer, number>();
  let counted = 0;
  function isFull(): boolean {
    let bytes = counted;
    for (const { ownBytes } of answers) bytes += ownBytes;
    return bytes > BYTES_MAX;
  }
  return {
    add(answer) {
      answers.add(answer);
    },
    remove(answer) {
      answers.delete(answer);
    },
    hold(bytes) {
      const before = holders.get(bytes) ?? 0;
      holders.set(bytes, before + 1);
      if (before === 0) counted += bytes.length;
      return before === 0;
    },
    release(bytes) {
      const left = (holders.get(bytes) ?? 0) - 1;
      if (left > 0) holders.set(bytes, left);
      else if (holders.delete(bytes)) counted -= bytes.length;
    },
    receive(bytes) {
      counted += bytes;
    },
    makeRoom() {
      if (!isFull()) return true;
      for (const laggard of expendable(answers)) {
        laggard.cut();
        if (!isFull()) return true;
      }
      return false;
    },
  };
}

/** The evictable responses, largest first. */
function expendable(answers: ReadonlySet<Laggard>): readonly Laggard[] {
  return [...answers]
    .filter(({ isExpendable }) => isExpendable)
    .toSorted((one, other) => other.unreadBytes - one.unreadBytes);
}
