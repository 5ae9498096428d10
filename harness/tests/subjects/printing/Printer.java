import java.util.Scanner;

/** The printer in Java. See README.md. */
public class Printer {
    public static void main(String[] arguments) {
        Scanner lines = new Scanner(System.in);
        for (int next = 1; lines.hasNextLine(); next++) {
            int index = next;
            String command = lines.nextLine();
            new Thread(() -> {
                for (int peer = 0; peer < 3; peer++) System.out.println("sent " + index + " to " + peer);
                if (arguments[0].equals("raises") && index == 2) throw new IllegalStateException("no such entry");
            }).start();
            if (arguments[0].equals("pieces")) {
                System.out.print("applied " + index + ": ");
                System.out.printf("%s%n", command);
            } else {
                System.out.println("applied " + index + ": " + command);
            }
        }
    }
}
