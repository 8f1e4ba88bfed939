/** The survey of a full setup: that of an enrollment, the control plane and the saved plan. */

import { type EnrollmentSurvey, enrollmentSections } from '../agent/index.ts'
import { controlPlaneSection, type ServerState } from '../control-plane/index.ts'
import type { SurveySection } from '../survey/index.ts'
import { parseRecord, RECORD_FILE, type SetupRecord } from './record.ts'

/** What only a full setup looks at. */
interface SetupFacts {
  /** Mean time of a small synchronous write in /var/lib. */
  readonly fsyncMs: number
  readonly record: SetupRecord | undefined
}

/** All facts of one server. */
export interface Survey extends EnrollmentSurvey, SetupFacts {
  readonly controlPlane: ServerState
}

/** Everything that the planner knows about a server. */
export interface SurveyedServer {
  readonly name: string
  readonly ssh: string
  /** The IP addresses at which SSH reaches it. */
  readonly sshAddresses: readonly string[]
  readonly survey: Survey
}

const FSYNC_WRITES = 20

const setupSection: SurveySection<SetupFacts> = {
  script: `
    probe=$(mktemp -p /var/lib) &&
      say fsync "$(dd if=/dev/zero of="$probe" bs=4k count=${FSYNC_WRITES} oflag=dsync 2>&1 | tail -n 1)"
    rm -f "$probe"
    say record "$(base64 -w0 ${RECORD_FILE})"`,

  parse({ decoded, one }) {
    const seconds = Number(/copied, (\S+) s/.exec(one('fsync'))?.[1] ?? 0)
    return { fsyncMs: (seconds * 1_000) / FSYNC_WRITES, record: parseRecord(decoded('record')) }
  },
}

/** The sections of a `Survey`, for a server that must reach `coordinators`. */
export function setupSections(coordinators: readonly string[], now: () => number) {
  return [...enrollmentSections(coordinators, now), controlPlaneSection, setupSection] as const
}
