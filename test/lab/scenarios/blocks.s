# A guest of one sector. It writes each further sector of its disk once, 18 a second, from the
# first empty one. A sector holds its number, and that of the first one written since the boot.
	.code16
	.set NUMBER, 0x8000
	.set FIRST, 0x8004
	.set READ, 0x4200
	.set WRITE, 0x4300

	xor %ebx, %ebx
	mov %bx, %ds
	mov %bx, %ss
	mov $0x7c00, %sp
	sti
	mov $READ, %ax
	mov $0x4000, %cx
search:				# A binary search of the first 16 MiB for the last written sector
	xor %cx, %bx
	call disk
	cmpl $0, NUMBER
	jne 1f
	xor %cx, %bx
1:	shr %cx
	jnz search
	inc %ebx
	mov %ebx, FIRST
	mov $WRITE, %ax
next:
	hlt
	mov %ebx, NUMBER
	call disk
	inc %ebx
	jmp next

# Repeats the BIOS call for sector ebx until it succeeds. The firmware has left the disk in dl.
disk:
	pushal
	mov $(0x7c00 + packet), %si
	movw $1, 2(%si)
	mov %ebx, 8(%si)
	int $0x13
	popal
	jc disk
	ret

packet:
	.word 16, 1, NUMBER, 0
	.quad 0

	.org 510
	.word 0xaa55
