/** Shows a notice that explains why a node cannot run VMs on KVM. */
import type { Node } from '@keelson/shared/model'
import type { JSX } from 'preact'
import { Facts, Section, State } from '../../components/index.ts'

/** Shows nothing while KVM works. */
export function Hypervisor({ of: { status } }: { readonly of: Node }): JSX.Element | null {
  if (!status.hypervisor?.problem) return null

  const { accelerator, problem } = status.hypervisor
  const state = accelerator === '' ? 'Unavailable' : 'Emulation only'
  return (
    <div class="grid">
      <Section title="Hypervisor" aside={<State tone="warn">{state}</State>}>
        <Facts of={[['Problem', problem]]} />
      </Section>
    </div>
  )
}
