/** The line of a plan's checklist that names the snapshots which its moves delete. */
import type { Deletions } from '@keelson/shared/model'
import type { JSX } from 'preact'
import { State } from '../../components/index.ts'

export function DeletedSnapshots({
  of,
}: {
  readonly of: Deletions | undefined
}): JSX.Element | null {
  if (!of?.snapshots.length) return null

  return (
    <li>
      <State tone="warn">
        These scheduled snapshots do not move, and are deleted: {of.snapshots.join(', ')}
      </State>
    </li>
  )
}
