// java Client USER: JDBC. "unknown URL" answers with the options in it that the driver does not report with their value.
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.DriverPropertyInfo;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.Arrays;
import java.util.Properties;
import java.util.TreeSet;

public class Client {
    static Connection link;

    static String unknown(String url) throws SQLException {
        TreeSet<String> options = new TreeSet<>(Arrays.asList(url.substring(url.indexOf('?') + 1).split("&")));
        for (DriverPropertyInfo known : DriverManager.getDriver(url).getPropertyInfo(url, new Properties()))
            options.remove(known.name + "=" + known.value);
        return String.join(" ", options);
    }

    static String carryOut(String verb, String text, String user) throws SQLException {
        if (verb.equals("unknown"))
            return unknown(text);
        if (verb.equals("query")) {
            ResultSet rows = link.createStatement().executeQuery(text);
            rows.next();
            return rows.getString(1);
        }
        if (link != null)
            link.close();
        link = DriverManager.getConnection(text, user, null);
        return "";
    }

    public static void main(String[] arguments) throws Exception {
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null;) {
            String[] parts = line.split(" ", 2);
            try {
                System.out.println("ok " + carryOut(parts[0], parts[1], arguments[0]));
            } catch (SQLException failure) {
                System.out.println("error " + String.valueOf(failure.getMessage()).replace('\n', ' '));
            }
        }
    }
}
