/** Reads the cluster's defaults for new VMs and subnets. */
import { type GetVmDefaultsResponse, VirtualMachineServiceService } from '@keelson/shared/api'
import { isCode } from '@keelson/shared/errors'
import type { Client } from './client.ts'

/** Empty if an older coordinator lacks the method or denies it to tenants. */
export async function readVmDefaults(client: Client): Promise<Partial<GetVmDefaultsResponse>> {
  try {
    return await client.call(VirtualMachineServiceService.getVmDefaults, {})
  } catch (error) {
    if (isCode(error, 'UNIMPLEMENTED') || isCode(error, 'PERMISSION_DENIED')) return {}
    throw error
  }
}
