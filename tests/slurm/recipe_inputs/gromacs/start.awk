# Writes 8000 atoms on a lattice, as a .gro file.
BEGIN {
    print "argon\n8000"
    for (i = 0; i < 8000; i++)
        printf "%5dAR      AR%5d%8.3f%8.3f%8.3f\n", i + 1, i + 1, i % 20 * 0.36, int(i / 20) % 20 * 0.36, int(i / 400) * 0.36
    print "7.2 7.2 7.2"
}
