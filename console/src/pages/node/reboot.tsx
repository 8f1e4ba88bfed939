/** Shows whether a node is safe to reboot, and any blockers. */
import { checkReboot } from '@keelson/shared/web'
import { CopyCommand, QueryView, Section, State } from '../../components/index.ts'
import { useQuery } from '../../data/index.ts'

/** The reboot preflight check, rerun on every change. */
export function useReboot(node: string) {
  return useQuery(
    checkReboot,
    { name: node },
    { on: ['node', 'volume', 'vm', 'pool'], everyMs: 15_000 },
  )
}

export function RebootReadiness({ host }: { readonly host: string }) {
  const answer = useReboot(host)
  const { safe: isSafe } = answer.value ?? {}
  return (
    <Section
      title="Safe to reboot?"
      kind={`answer ${isSafe ? '' : 'no'}`}
      aside={
        isSafe !== undefined && (
          <State tone={isSafe ? 'ok' : 'warn'}>{isSafe ? 'Yes, safe' : 'No'}</State>
        )
      }
    >
      <QueryView of={answer}>
        {({ reasons }) => (
          <ul>
            {reasons.map((reason) => (
              <li key={reason}>{withoutName(reason, host)}</li>
            ))}
          </ul>
        )}
      </QueryView>
      {isSafe && <CopyCommand command={`keelson node reboot ${host}`} look="small" />}
    </Section>
  )
}

/** The node's name is already shown above. */
function withoutName(reason: string, node: string): string {
  return reason.startsWith(`${node} `) ? reason.slice(node.length + 1) : reason
}
