// The source of seeds.jar. To build that file again, run this in this directory:
//
//     javac --release 9 -g:none HarnessSeeds.java
//     echo 'Premain-Class: HarnessSeeds' >manifest
//     jar --create --no-compress --date 2020-01-01T00:00:00Z --file seeds.jar --manifest manifest HarnessSeeds.class
//     rm manifest HarnessSeeds.class

import java.lang.instrument.ClassFileTransformer;
import java.lang.instrument.Instrumentation;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.ProtectionDomain;

/** A Java agent that gives the JDK's generators numbers from a seed, where they would read a clock. */
public final class HarnessSeeds implements ClassFileTransformer {
    private static final String[] GENERATORS = {
        "java/util/Random", "java/util/SplittableRandom", "java/util/concurrent/ThreadLocalRandom",
        "jdk/internal/util/random/RandomSupport",
    };
    /** The size of a constant for each tag (JVM specification, 4.4). A text also has its bytes. */
    private static final int[] SIZES = {0, 3, 0, 5, 5, 9, 9, 3, 3, 5, 5, 5, 5, 0, 0, 4, 3, 5, 5, 3, 3};
    private static final byte TEXT = 1, LONG = 5, DOUBLE = 6, CLASS = 7, METHOD = 10;
    private static final int COUNT_OFFSET = 8;

    private static long state;

    public static void premain(String seed, Instrumentation instrumentation) {
        state = Long.parseUnsignedLong(seed, 16);
        ClassFileTransformer transformer = new HarnessSeeds();
        instrumentation.addTransformer(transformer);
        for (String name : GENERATORS) {
            try {
                Class.forName(name.replace('/', '.'), false, null);
            } catch (ClassNotFoundException absent) {
                // RandomSupport is new in Java 17.
            }
        }
        // A transformer would slow down the loading of every later class.
        instrumentation.removeTransformer(transformer);
    }

    /** Generators use the low bits, which are poor in a congruential sequence, so the halves change places. */
    public static synchronized long nanoTime() {
        state = state * 0x5851f42d4c957f2dL + 1;
        return Long.rotateLeft(state, 32);
    }

    public static long currentTimeMillis() {
        return nanoTime();
    }

    @Override
    public byte[] transform(ClassLoader loader, String name, Class<?> old, ProtectionDomain domain, byte[] code) {
        for (String generator : GENERATORS) {
            if (generator.equals(name)) return redirectClocks(ByteBuffer.wrap(code.clone()));
        }
        return null;
    }

    /** Appends this class to the constant pool, and points the references to the two clocks at it. */
    private static byte[] redirectClocks(ByteBuffer code) {
        int count = code.getChar(COUNT_OFFSET), end = COUNT_OFFSET + 2;
        int[] offsets = new int[count];
        for (int index = 1; index < count; index++) {
            byte tag = code.get(end);
            offsets[index] = end;
            end += SIZES[tag] + (tag == TEXT ? code.getChar(end + 1) : 0);
            if (tag == LONG || tag == DOUBLE) index++;
        }
        for (int offset : offsets) {
            if (offset == 0 || code.get(offset) != METHOD) continue;
            String owner = name(code, offsets, code.getChar(offset + 1));
            String method = name(code, offsets, code.getChar(offset + 3));
            if (owner.equals("java/lang/System") && (method.equals("nanoTime") || method.equals("currentTimeMillis"))) {
                code.putChar(offset + 1, (char) (count + 1));
            }
        }
        byte[] name = HarnessSeeds.class.getName().getBytes(StandardCharsets.ISO_8859_1);
        return ByteBuffer.allocate(code.limit() + SIZES[TEXT] + name.length + SIZES[CLASS])
            .put(code.array(), 0, end).putChar(COUNT_OFFSET, (char) (count + 2))
            .put(TEXT).putChar((char) name.length).put(name)
            .put(CLASS).putChar((char) count)
            .put(code.array(), end, code.limit() - end).array();
    }

    /** The text to which the first field of a constant refers. */
    private static String name(ByteBuffer code, int[] offsets, int constant) {
        int text = offsets[code.getChar(offsets[constant] + 1)];
        return new String(code.array(), text + SIZES[TEXT], code.getChar(text + 1), StandardCharsets.ISO_8859_1);
    }
}
