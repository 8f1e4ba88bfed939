# A guest of one sector, for hosts that are emulated themselves. It counts in the second sector of its
# disk, 18 times a second, and beside that how often it has found another number there than its own:
# somebody else has written, or its own writing was lost.
	.code16
	.set COUNT, 0x8000
	.set SURPRISES, 0x8004
	.set READ, 0x4200
	.set WRITE, 0x4300

	xor %ax, %ax
	mov %ax, %ds
	mov %ax, %ss
	mov $0x7c00, %sp
	sti
	mov $READ, %ax
	call disk
	mov COUNT, %ebx
next:
	hlt
	mov $READ, %ax
	call disk
	cmp COUNT, %ebx
	je 1f
	incl SURPRISES
1:	inc %ebx
	mov %ebx, COUNT
	mov $WRITE, %ax
	call disk
	jmp next

# Asks the BIOS until it has done it; the firmware has left the number of the disk in dl.
disk:
	pushal
	mov $(0x7c00 + packet), %si
	movw $1, 2(%si)
	int $0x13
	popal
	jc disk
	ret

packet:
	.word 16, 1, COUNT, 0
	.quad 1

	.org 510
	.word 0xaa55
