/**
 * Declares which VM and console methods tenants may call, and which objects their requests may
 * name.
 */
import { ref, type Tenancy } from '../../common/tenancy.ts'

const BOOT_IMAGE = {
  name: ref('own', 'virtualMachine'),
  image: ref('use', 'image'),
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
    PowerVirtualMachineRequest: { name: ref('own', 'virtualMachine') },
    ProtectVirtualMachineRequest: { name: ref('own', 'virtualMachine') },
    ImportVirtualMachineRequest: { name: ref('new', 'virtualMachine') },
    WriteImportChunkRequest: {
      name: ref('own', 'virtualMachine'),
      session: 'plain',
      disk: 'plain',
    },
    RecordImportProgressRequest: { name: ref('own', 'virtualMachine'), session: 'plain' },
    ImportProgress: { disk: 'plain', checksum: 'plain' },
    MoveVirtualMachineRequest: { name: ref('own', 'virtualMachine') },
    ReportVirtualMachineRequest: { name: ref('own', 'virtualMachine') },
    ExplainVirtualMachineRequest: { name: ref('see', 'virtualMachine') },
    GetVmEngineRequest: { virtualMachine: ref('see', 'virtualMachine') },
    OpenConsoleRequest: { virtualMachine: ref('own', 'virtualMachine') },
    OpenDisplayRequest: { virtualMachine: ref('own', 'virtualMachine') },
    OpenSshRequest: { virtualMachine: ref('own', 'virtualMachine') },
    CaptureScreenRequest: { virtualMachine: ref('own', 'virtualMachine') },
    ReinstallVirtualMachineRequest: { ...BOOT_IMAGE, requestId: 'plain' },
    ReinstallVirtualMachineResponse: { deletedVolumes: ref('see', 'volume') },
    RescueVirtualMachineRequest: BOOT_IMAGE,
    UnrescueVirtualMachineRequest: { name: ref('own', 'virtualMachine') },
    VirtualMachineRescue: { image: ref('see', 'image'), volume: ref('see', 'volume') },
    ResetVirtualMachinePasswordRequest: {
      name: ref('own', 'virtualMachine'),
      user: 'plain',
      password: 'plain',
    },
    // A random id, known only to the user who opened the console.
    WriteConsoleRequest: { console: 'plain' },
    ComputeDemand: { cpuModel: 'plain', cpuFeatures: 'plain', architecture: 'plain' },
    // Placement offers only the devices that an administrator has set aside for guests.
    DeviceDemand: { resource: 'plain', pciId: 'plain' },
    CloudInit: { sshKeys: 'plain', userData: 'plain', loginUser: 'plain' },
    VmDefaults: { network: ref('see', 'network') },
    NewVolume: { name: ref('new', 'volume') },
    VirtualMachineDisk: { name: 'plain', volume: ref('own', 'volume') },
    VirtualMachineInterface: {
      name: 'plain',
      network: ref('use', 'network'),
      ipAddresses: 'plain',
    },
    VirtualMachineDiskStatus: { volume: ref('see', 'volume') },
    VirtualMachineInterfaceStatus: { network: ref('see', 'network') },
    DeleteVirtualMachineResponse: { deletedVolumes: ref('see', 'volume') },
  },
}
