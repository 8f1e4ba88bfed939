/**
 * Declares which VM and console methods tenants may call, and which objects their requests may
 * name.
 */
import type { Tenancy } from '../../common/tenancy.ts'

const BOOT_IMAGE = {
  name: 'own',
  image: 'use',
  sshKeys: 'plain',
  userData: 'plain',
  loginUser: 'plain',
} as const

/** Tenant access to VMs and their consoles. */
export const tenancy: Tenancy = {
  noun: 'VM',
  methods: {
    BatchCreateVirtualMachines: { batchOf: 'CreateVirtualMachine' },
    PowerVirtualMachine: 'change',
    ProtectVirtualMachine: 'change',
    ImportVirtualMachine: 'create',
    WriteImportChunk: 'change',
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
    WriteImportChunkRequest: {
      name: 'own',
      session: 'plain',
      disk: 'plain',
    },
    RecordImportProgressRequest: { name: 'own', session: 'plain' },
    ImportProgress: { disk: 'plain', checksum: 'plain' },
    MoveVirtualMachineRequest: { name: 'own' },
    ReportVirtualMachineRequest: { name: 'own' },
    ExplainVirtualMachineRequest: { name: 'see' },
    GetVmEngineRequest: { virtualMachine: 'see' },
    OpenConsoleRequest: { virtualMachine: 'own' },
    OpenDisplayRequest: { virtualMachine: 'own' },
    OpenSshRequest: { virtualMachine: 'own' },
    CaptureScreenRequest: { virtualMachine: 'own' },
    ReinstallVirtualMachineRequest: { ...BOOT_IMAGE, requestId: 'plain' },
    RescueVirtualMachineRequest: BOOT_IMAGE,
    UnrescueVirtualMachineRequest: { name: 'own' },
    ResetVirtualMachinePasswordRequest: {
      name: 'own',
      user: 'plain',
      password: 'plain',
    },
    // A random id, known only to the user who opened the console.
    WriteConsoleRequest: { console: 'plain' },
    VirtualMachineSpec: { smbiosUuid: 'plain', displayName: 'plain', description: 'plain' },
    ComputeDemand: { cpuModel: 'plain', cpuFeatures: 'plain', architecture: 'plain' },
    // Placement offers only the devices that an administrator has set aside for guests.
    DeviceDemand: { resource: 'plain', pciId: 'plain' },
    CloudInit: { sshKeys: 'plain', userData: 'plain', loginUser: 'plain' },
    NewVolume: { name: 'new' },
    VirtualMachineDisk: { name: 'plain', volume: 'own' },
    VirtualMachineInterface: {
      name: 'plain',
      network: 'use',
      ipAddresses: 'plain',
    },
  },
}
