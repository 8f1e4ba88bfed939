# A guest of one sector, for hosts that are emulated themselves. It counts in the second sector of its
# disk, 18 times a second, and beside that how often it has found another number there than its own:
# somebody else has written, or its own writing was lost. The third number is the count that it found
# at boot. It prints each acknowledged count to the serial port, in octal.
	.code16
	.set COUNT, 0x8000
	.set SURPRISES, 0x8004
	.set BOOT_COUNT, 0x8008
	.set SERIAL, 0x3f8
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
	mov %ebx, %edi
next:
	hlt
	mov $READ, %ax
	call disk
	cmp COUNT, %ebx
	je 1f
	incl SURPRISES
1:	inc %ebx
	mov %ebx, COUNT
	mov %edi, BOOT_COUNT
	mov $WRITE, %ax
	call disk
	call print
	jmp next

print:
	pushal
	mov $SERIAL, %dx
	mov $30, %cl
1:	mov %ebx, %eax
	shr %cl, %eax
	and $7, %al
	add $'0', %al
	out %al, %dx
	sub $3, %cl
	jns 1b
	mov $10, %al
	out %al, %dx
	popal
	ret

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
