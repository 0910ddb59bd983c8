import { testTranscripts } from "../../../../test/support/kubectl/transcript-tests.ts";

testTranscripts("apply");
