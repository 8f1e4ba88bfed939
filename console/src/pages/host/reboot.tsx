/** Shows whether a node is safe to reboot, and any blockers. */
import { checkReboot } from '@keelson/shared/web'
import { useAnswer } from '../../data/index.ts'
import { Answered, CopyCommand, Section, State } from '../../parts/index.ts'

/** The reboot preflight check, rerun on every change. */
export function useReboot(host: string) {
  return useAnswer(
    checkReboot,
    { name: host },
    { on: ['node', 'volume', 'vm', 'pool'], everyMs: 15_000 },
  )
}

export function RebootAnswer({ host }: { readonly host: string }) {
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
      <Answered of={answer}>
        {({ reasons }) => (
          <ul>
            {reasons.map((reason) => (
              <li key={reason}>{withoutName(reason, host)}</li>
            ))}
          </ul>
        )}
      </Answered>
      {isSafe && <CopyCommand command={`keelson node reboot ${host}`} look="small" />}
    </Section>
  )
}

/** The node's name is already shown above. */
function withoutName(reason: string, host: string): string {
  return reason.startsWith(`${host} `) ? reason.slice(host.length + 1) : reason
}
