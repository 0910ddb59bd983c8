import { testTranscripts } from "../../../../test/support/kubectl/transcript-tests.ts";

// Replays kubectl sessions that were recorded on a real cluster, and compares the output.
testTranscripts("writes");
