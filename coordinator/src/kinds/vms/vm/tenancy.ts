/**
 * Declares which VM and console methods tenants may call, and which objects their requests may
 * name.
 */
import type { Tenancy } from '../../common/tenancy.ts'

/** Tenant access to VMs and their consoles. */
export const tenancy: Tenancy = {
  noun: 'VM',
  methods: {
    BatchCreateVirtualMachines: { batchOf: 'CreateVirtualMachine' },
    PowerVirtualMachine: 'change',
    ProtectVirtualMachine: 'change',
    ImportVirtualMachine: 'create',
    WriteImportChunk: 'change',
    HashImportRange: 'change',
    // The plan shows the capacity of the whole cluster.
    PlanImports: 'closed',
    RecordImportProgress: 'change',
    ReinstallVirtualMachine: 'change',
    RescueVirtualMachine: 'change',
    UnrescueVirtualMachine: 'change',
    ResetVirtualMachinePassword: 'change',
    OpenConsole: 'change',
    OpenDisplay: 'change',
    OpenSsh: 'change',
    CaptureScreen: 'change',
    WriteConsole: 'change',
    MoveVirtualMachine: 'closed',
    ReportVirtualMachine: 'closed',
    GetVmEngine: 'closed',
    SetVmEngine: 'closed',
    GetVmDefaults: 'read',
    SetVmDefaults: 'closed',
    ReportKubeVirt: 'closed',
  },
  fields: {
    PowerVirtualMachineRequest: { name: 'own' },
    ProtectVirtualMachineRequest: { name: 'own' },
    ImportVirtualMachineRequest: { name: 'new' },
    WriteImportChunkRequest: { name: 'own' },
    HashImportRangeRequest: { name: 'own' },
    RecordImportProgressRequest: { name: 'own' },
    MoveVirtualMachineRequest: { name: 'own' },
    ReportVirtualMachineRequest: { name: 'own' },
    ExplainVirtualMachineRequest: { name: 'see' },
    GetVmEngineRequest: { virtualMachine: 'see' },
    OpenConsoleRequest: { virtualMachine: 'own' },
    OpenDisplayRequest: { virtualMachine: 'own' },
    OpenSshRequest: { virtualMachine: 'own' },
    CaptureScreenRequest: { virtualMachine: 'own' },
    ReinstallVirtualMachineRequest: { name: 'own', image: 'use' },
    RescueVirtualMachineRequest: { name: 'own', image: 'use' },
    UnrescueVirtualMachineRequest: { name: 'own' },
    ResetVirtualMachinePasswordRequest: { name: 'own' },
    NewVolume: { name: 'new' },
    VirtualMachineDisk: { volume: 'own' },
    VirtualMachineInterface: { network: 'use' },
  },
}
