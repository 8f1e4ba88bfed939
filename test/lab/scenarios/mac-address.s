# A guest of one sector. It writes the MAC address of its virtio interface to the next sector.
	.code16
	.set ADDRESS, 0x8000
	.set FIND_DEVICE, 0xb102
	.set READ_CONFIG, 0xb10a
	.set WRITE_CONFIG, 0xb10d
	# The header and fields of the virtio capability that is a window into a BAR; bp points to it.
	.set HEADER, 0x05140009
	.set BAR, 4
	.set OFFSET, 8
	.set LENGTH, 12
	.set DATA, 16

	.macro pci function, register, value=0
	mov $\function, %ax
	lea \register(%bp), %di
	mov $\value, %ecx
	int $0x1a
	.endm

	xor %si, %si
	mov %si, %ds
	mov %si, %ss
	mov $0x7c00, %sp
	push %dx
	mov $0x1af4, %dx
	pci FIND_DEVICE, 0, 0x1041
	jnc 1f
	pci FIND_DEVICE, 0, 0x1000
1:	xor %bp, %bp
search:
	add $4, %bp
	pci READ_CONFIG, 0
	xor %ch, %ch
	cmp $HEADER, %ecx
	jne search
	pci WRITE_CONFIG, BAR, 4
	pci WRITE_CONFIG, LENGTH, 4
	.irp byte, 0, 4
	pci WRITE_CONFIG, OFFSET, 0x2000+\byte
	pci READ_CONFIG, DATA
	mov %ecx, ADDRESS + \byte
	.endr
	pop %dx
	mov $0x4300, %ax
	mov $(0x7c00 + packet), %si
	int $0x13
1:	hlt
	jmp 1b

packet:
	.word 16, 1, ADDRESS, 0
	.quad 1

	.org 510
	.word 0xaa55
