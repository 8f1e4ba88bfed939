volume:
  name: disk-extra
  persistentVolumeClaim:
    claimName: vm-disk-extra
    hotpluggable: true
status:
  name: disk-extra
  persistentVolumeClaimInfo:
    claimName: vm-disk-extra
  phase: Ready
  reason: VolumeReady
