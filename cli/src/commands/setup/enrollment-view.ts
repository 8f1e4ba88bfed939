/** Formats the preflight results and remaining steps of a node's enrollment. */

import {
  type Column,
  describe,
  noPaint,
  type Paint,
  size,
  type Tone,
  type View,
} from '../../output/index.ts'
import {
  type Check,
  type DiskFacts,
  type EnrollmentSurvey,
  STEP_TEXTS,
  type Step,
} from '../../servers/index.ts'

/** A node that is being enrolled. */
export interface Enrollment {
  readonly node: string
  readonly survey: EnrollmentSurvey
  readonly checks: readonly Check[]
  readonly steps: readonly Step[]
}

/** The result of a dry run. */
export function enrollmentView(enrollment: Enrollment): View {
  const { checks, node, steps, survey } = enrollment
  const disks = survey.disks.map(({ content, model, name, sizeBytes }) => ({
    name,
    sizeBytes,
    model,
    content,
  }))

  return {
    json: { node, checks, steps, disks },
    names: [`node/${node}`],
    human: ({ paint }) =>
      `${describeEnrollment(enrollment, paint).join('\n')}\nDry run: nothing was changed.\n`,
  }
}

/** The same as lines. */
export function describeEnrollment(
  { checks, node, steps, survey }: Enrollment,
  paint: Paint = noPaint,
): string[] {
  const to = describe(paint)
  to.table(checkColumns, checks)
  to.section('Disks:', (inner) => inner.table(diskColumns, survey.disks))

  if (steps.length === 0) {
    to.line(`node/${node} is already enrolled and its agent is running: nothing to do`)
  } else {
    to.section(`Steps to enroll node/${node}:`, (inner) => {
      for (const step of steps) inner.line(STEP_TEXTS[step])
    })
  }

  return to.text().trimEnd().split('\n')
}

const TONES: Readonly<Record<string, Tone>> = { ok: 'good', warning: 'warning', fails: 'bad' }

const checkColumns: readonly Column<Check>[] = [
  { title: 'CHECK', cell: ({ name = '' }) => name },
  { title: 'RESULT', cell: ({ result }) => result, tone: (text) => TONES[text] ?? 'plain' },
  { title: 'FOUND', cell: ({ text }) => text },
]

const diskColumns: readonly Column<DiskFacts>[] = [
  { title: 'DISK', cell: ({ name }) => name },
  { title: 'SIZE', cell: ({ sizeBytes }) => size(sizeBytes), right: true },
  { title: 'MODEL', cell: ({ model }) => model },
  { title: 'CONTENT', cell: ({ content }) => content || 'no signature' },
]
