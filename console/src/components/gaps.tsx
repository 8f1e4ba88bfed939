/** Lists what a failure would take down, by cause. */
import type { Tolerance } from '@keelson/shared/model'
import type { JSX } from 'preact'
import { Subject } from './subject.tsx'

/** One line for each gap of these parts. */
export function Gaps({ of }: { readonly of: readonly (Tolerance | undefined)[] }): JSX.Element {
  const gaps = of.flatMap((part) => part?.gaps ?? [])
  return (
    <>
      {gaps.map(({ count, problem, remedy, subjects: [first = ''] }) => (
        <p key={first + problem + remedy} class="dim after">
          <Subject of={first}>{first}</Subject>
          {count > 1 && ` and ${count - 1} more`}: {problem}; {remedy}.
        </p>
      ))}
    </>
  )
}
