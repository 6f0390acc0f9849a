"""The server's messages, by the numbers that its documentation gives them."""

MESSAGES = {        # number: (severity, text)
    102: (15, "Incorrect syntax near '{}'."),
    105: (15, "Unclosed quotation mark after the character string '{}'."),
    137: (15, 'Must declare the scalar variable "{}".'),
    195: (15, "'{}' is not a recognized built-in function name."),
    207: (16, "Invalid column name '{}'."),
    208: (16, "Invalid object name '{}'."),
    213: (16, "Column name or number of supplied values does not match table definition."),
    229: (14, "The {} permission was denied on the object '{}', database '{}', schema 'dbo'."),
    245: (16, "Conversion failed when converting the nvarchar value '{}' to data type int."),
    257: (16, "Implicit conversion from data type sql_variant to nvarchar is not allowed. Use the CONVERT function "
              "to run this query."),
    262: (14, "{} permission denied in database '{}'."),
    297: (16, "The user does not have permission to perform this action."),
    300: (14, "{} permission was denied on object 'server', database 'master'."),
    911: (16, "Database '{}' does not exist. Make sure that the name is entered correctly."),
    916: (14, 'The server principal "{}" is not able to access the database "{}" under the current security context.'),
    904: (16, "Database {} cannot be autostarted during server shutdown or startup."),
    922: (14, "Database '{}' is being recovered. Waiting until recovery is finished."),
    945: (14, "Database '{}' cannot be opened due to inaccessible files or insufficient memory or disk space.  See the "
              "SQL Server errorlog for details."),
    1036: (16, "File option {} is required in this CREATE/ALTER DATABASE statement."),
    1105: (17, "Could not allocate space for object 'dbo.{0}' in database '{0}' because the 'PRIMARY' filegroup is "
               "full."),
    1801: (16, "Database '{}' already exists. Choose a different database name."),
    2714: (16, "There is already an object named '{}' in the database."),
    2812: (16, "Could not find stored procedure '{}'."),
    3505: (14, 'Only the owner of database "{}" or someone with relevant permissions can run the CHECKPOINT '
               "statement."),
    3902: (16, "The COMMIT TRANSACTION request has no corresponding BEGIN TRANSACTION."),
    3903: (16, "The ROLLBACK TRANSACTION request has no corresponding BEGIN TRANSACTION."),
    4060: (11, 'Cannot open database "{}" requested by the login. The login failed.'),
    5133: (16, 'Directory lookup for the file "{}" failed with the operating system error 2.'),
    5170: (16, "Cannot create file '{}' because it already exists."),
    5701: (0, "Changed database context to '{}'."),
    5703: (0, "Changed language setting to us_english."),
    6004: (10, "User does not have permission to perform this action."),
    6005: (14, "SHUTDOWN is in progress."),
    6006: (0, "Server shut down by {}request from login {}."),
    8134: (16, "Divide by zero error encountered."),
    8144: (16, "Procedure or function {} has too many arguments specified."),
    8145: (16, "{} is not a parameter for procedure {}."),
    9001: (21, "The log for database '{}' is not available. Check the operating system error log for related error "
               "messages. Resolve any errors and restart the database."),
    9002: (17, "The transaction log for database '{}' is full due to 'NOTHING'."),
    15007: (16, "'{}' is not a valid login or you do not have permission."),
    15015: (16, "The server '{}' does not exist. Use sp_helpserver to show available servers."),
    15025: (16, "The server principal '{}' already exists."),
    15028: (16, "The server '{}' already exists."),
    15090: (16, "There is already a local server."),
    15118: (16, "Password validation failed. The password does not meet the operating system policy requirements "
                "because it is not complex enough."),
    15122: (16, "The CHECK_EXPIRATION option cannot be used when CHECK_POLICY is OFF."),
    15151: (16, "Cannot alter the {} '{}', because it does not exist or you do not have permission."),
    15247: (16, "User does not have permission to perform this action."),
    15600: (15, "An invalid parameter or option was specified for procedure '{}'."),
    18401: (14, "Login failed for user '{}'. Reason: Server is in script upgrade mode. Only administrator can connect "
                "at this time."),
    18456: (14, "Login failed for user '{}'."),
    18470: (14, "Login failed for user '{}'. Reason: The account is disabled."),
    50000: (16, "The protocol double does not know {}."),
}


class SqlError(Exception):
    """One message; `then` is another that follows it."""

    def __init__(self, number, *words, then=None):
        self.number, self.then = number, then
        self.severity, text = MESSAGES[number]
        self.text = text.format(*words)
        super().__init__(f"Msg {number}: {self.text}")
