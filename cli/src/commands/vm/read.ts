/** Reads one VM from the API. */
import { type VirtualMachine, VirtualMachineServiceService } from '@keelson/shared/api'
import { requireResponseField } from '../../resource/index.ts'
import type { Session } from '../../verb/index.ts'

/** The VM as it is now; raises NOT_FOUND. */
export async function readVm(session: Session, name: string): Promise<VirtualMachine> {
  const client = await session.client()
  const response = await client.call(VirtualMachineServiceService.getVirtualMachine, { name })
  return requireResponseField(response.virtualMachine, `VM "${name}"`)
}
